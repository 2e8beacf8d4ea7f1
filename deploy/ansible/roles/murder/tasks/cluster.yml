---
- name: Read the members
  ansible.builtin.command: /usr/sbin/murderctl --json status
  register: murder_status
  changed_when: false
  check_mode: false
  run_once: true

- name: Change the cluster through a master
  run_once: true
  vars:
    murder_members: "{{ (murder_status.stdout | from_json).members }}"
    murder_master: "{{ murder_members | murder_pick_master(murder_nodes, ansible_play_batch) }}"
    murder_present: "{{ murder_objects.stdout_lines | last | from_json }}"
    murder_commands: >-
      {{ murder_members | murder_node_commands(murder_nodes, ansible_play_batch)
         + murder_domains | murder_domain_commands(murder_present.domains) }}
    murder_chain: "{{ lookup('ansible.builtin.file', murder_certificate) if murder_certificate else '' }}"
  block:
    - name: Read the domains, the administrator and the certificate
      ansible.builtin.script:
        executable: python3
        cmd: node.py objects --admin={{ murder_admin | quote }}
      delegate_to: "{{ murder_master }}"
      register: murder_objects
      changed_when: false
      check_mode: false

    - name: Compare the cluster
      ansible.builtin.debug:
        msg: murderctl {{ item | join(' ') }}
      changed_when: true
      loop: >-
        {{ murder_commands
           + ([['user', 'add', murder_admin]] if murder_present.lacks_admin else [])
           + ([['certificate', 'install']] if murder_certificate
              and murder_chain | murder_fingerprint != murder_present.certificate else [])
           if ansible_check_mode else [] }}

    - name: Set roles and zones, and add domains
      ansible.builtin.command:
        argv: "{{ ['/usr/sbin/murderctl', '--json'] + item }}"
      delegate_to: "{{ murder_master }}"
      loop: "{{ murder_commands }}"
      register: murder_done
      changed_when: murder_done.rc == 0 and (murder_done.stdout | from_json).changed | default(true)

    # no_log also hides an error, so the next task shows it.
    - name: Add the administrator
      ansible.builtin.shell:
        cmd: >-
          /usr/sbin/murderctl user add --no-mailbox -- {{ murder_admin | quote }} &&
          /usr/sbin/murderctl user set --admin -- {{ murder_admin | quote }}
        stdin: "{{ murder_admin_password | string }}"
      delegate_to: "{{ murder_master }}"
      register: murder_added
      changed_when: murder_added.rc | default(1) == 0
      failed_when: false
      no_log: true
      when: murder_present.lacks_admin and not ansible_check_mode

    - name: Report why the administrator was not added
      ansible.builtin.fail:
        msg: "{{ murder_added.stderr | default('murderctl could not be run') }}"
      when: murder_added is not skipped and murder_added.rc | default(1) != 0

    - name: Install the certificate
      when: murder_certificate | length > 0 and not ansible_check_mode
      block:
        # The file is in memory, and only root can read it.
        - name: Give the certificate to the cluster
          ansible.builtin.shell:
            cmd: |
              set -e
              pem=$(mktemp /run/murder-certificate.XXXXXX)
              trap 'rm -f "$pem"' EXIT
              cat >"$pem"
              /usr/sbin/murderctl --json certificate install "$pem" "$pem"
            stdin: |
              {{ murder_chain }}
              {{ lookup('ansible.builtin.file', murder_certificate_key) }}
          delegate_to: "{{ murder_master }}"
          register: murder_installed
          changed_when: murder_installed.rc | default(1) == 0 and (murder_installed.stdout | from_json).changed
          failed_when: false
          no_log: true

        - name: Report why the certificate was not installed
          ansible.builtin.fail:
            msg: >-
              murderctl certificate install has failed:
              {{ murder_installed.stdout | default('') }} {{ murder_installed.stderr | default('') }}
          when: murder_installed.rc | default(1) != 0
