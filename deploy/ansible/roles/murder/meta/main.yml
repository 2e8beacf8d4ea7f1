---
galaxy_info:
  role_name: murder
  namespace: murder
  author: Murder maintainers
  description: Forms, grows, configures and upgrades a Murder cluster
  license: Apache-2.0
  min_ansible_version: "2.14"
  platforms:
    - name: Debian
    - name: Ubuntu
dependencies: []
