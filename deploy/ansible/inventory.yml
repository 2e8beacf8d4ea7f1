---
# An example. docs/deploy/ansible.md describes the variables.
murder:
  hosts:
    n1.example.org:
      murder_zone: a
    n2.example.org:
      murder_zone: b
    n3.example.org:
      murder_zone: c
  vars:
    murder_deb: "{{ inventory_dir }}/murder.deb"
    murder_secret: "{{ lookup('ansible.builtin.file', inventory_dir + '/secret') }}"
    murder_settings:
      default_domain: example.org
      lmtp.domains: [example.org]
      # Clients such as mbsync prefer SCRAM, which takes no application password.
      login.mechanisms: [PLAIN, LOGIN]
      listen:
        imap: "*:143"
        imaps: "*:993"
        # For an MTA on another machine, also set mta.trusted_networks.
        lmtp: 127.0.0.1:24
        monitor: 127.0.0.1:8080
      default_folders:
        sent: Sent
        drafts: Drafts
        trash: Trash
        junk: Junk
        archive: Archive
