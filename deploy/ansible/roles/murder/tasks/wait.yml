---
# Each attempt lasts up to 10 seconds.
- name: Wait until {{ murder_goals[murder_goal] }}
  ansible.builtin.script:
    executable: python3
    cmd: >-
      node.py wait {{ murder_goal }} --ignore={{ murder_ignore_troubles | join(',') | quote }}
      {{ '--allow-outage' if murder_allow_outage | bool else '' }}
  register: murder_waited
  until: murder_waited.rc | default(0) == 0
  retries: "{{ [murder_wait_seconds | int // 10 - 1, 1] | max }}"
  delay: 0
  changed_when: false
