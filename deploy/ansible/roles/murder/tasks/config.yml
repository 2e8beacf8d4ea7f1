---
- name: The file murderd.conf
  ansible.builtin.template:
    src: murderd.conf.j2
    dest: /etc/murder/murderd.conf
    owner: root
    group: murder
    mode: "0640"
    backup: "{{ murder_found.is_foreign }}"
    validate: /usr/sbin/murderd --check --config %s
  register: murder_config
