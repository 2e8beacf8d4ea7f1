---
# meta/argument_specs.yml describes these.
murder_group: murder

murder_deb: ""
murder_repository: ""
murder_repository_suite: ""
murder_repository_key: ""
murder_version: ""

murder_settings: {}
murder_host_settings: {}
murder_files: []

murder_certificate: ""
murder_certificate_key: ""
murder_domains: []
murder_admin: ""
murder_admin_password: ""

murder_create: false
murder_adopt: false
murder_allow_downgrade: false
murder_allow_outage: false
murder_ignore_troubles: []
murder_wait_seconds: 900
