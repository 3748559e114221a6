- name: Reload the balancer
  ansible.builtin.command: buoy reload
  changed_when: true
  throttle: 1
