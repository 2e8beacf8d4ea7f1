---
- name: The key of the repository
  ansible.builtin.copy:
    src: "{{ murder_repository_key }}"
    dest: /usr/share/keyrings/murder.asc
    mode: "0644"
  register: murder_key

- name: The pinned version and the repository
  ansible.builtin.template:
    src: "{{ item | basename }}.j2"
    dest: /etc/apt/{{ item }}
    mode: "0644"
  loop:
    - preferences.d/murder.pref
    - sources.list.d/murder.sources
  register: murder_sources
