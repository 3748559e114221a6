- name: Reload corosync.conf
  ansible.builtin.command: corosync-cfgtool -R
  changed_when: true
  throttle: 1
  when: buoy_service.status.ActiveState == 'active'

- name: Reload the balancer
  ansible.builtin.command: buoy reload
  changed_when: true
  throttle: 1
