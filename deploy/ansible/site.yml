---
- name: Murder
  hosts: murder
  become: true
  gather_facts: false
  roles:
    - murder
