- name: Copy the package
  ansible.builtin.copy:
    src: "{{ buoy_package }}"
    dest: /var/cache/buoy.deb
    mode: "0644"

# One node at a time, because an upgrade restarts the daemon.
- name: Install the package
  ansible.builtin.apt:
    deb: /var/cache/buoy.deb
  throttle: 1

- name: Copy the cluster's key
  ansible.builtin.copy:
    src: "{{ buoy_files }}/authkey"
    dest: /etc/corosync/authkey
    mode: "0400"
  diff: false

- name: Copy corosync.conf
  ansible.builtin.copy:
    src: "{{ buoy_files }}/corosync.conf"
    dest: /etc/corosync/corosync.conf
    mode: "0644"
    validate: buoy cluster --test --config %s

- name: Copy haproxy.cfg
  ansible.builtin.copy:
    src: "{{ buoy_files }}/haproxy.cfg"
    dest: /etc/haproxy/haproxy.cfg
    group: haproxy
    mode: "0640"
    validate: haproxy -c -f %s
  notify: Apply the balancer's files

- name: Copy the resources
  ansible.builtin.copy:
    src: "{{ buoy_files }}/cluster.crm"
    dest: /etc/corosync/cluster.crm
    mode: "0600"

- name: Start the cluster daemon
  ansible.builtin.systemd:
    name: buoy
    enabled: true
    state: started
  register: buoy_service

# Each time: a run that failed above has copied files that it never loaded.
- name: Reload corosync.conf and the key
  ansible.builtin.command: corosync-cfgtool -R
  changed_when: false
  throttle: 1
  when: buoy_service.status.ActiveState == 'active'

- name: Load the changed files
  ansible.builtin.meta: flush_handlers

- name: Update the resources
  ansible.builtin.shell: |
    set -e
    before=$(cibadmin --query --scope configuration)
    # A file for "crm configure <FILE" ends with commands, which "load" refuses.
    resources=$(sed -E '/^\s*(verify|commit( force)?|end|up|quit|exit|bye)\s*$/d' /etc/corosync/cluster.crm)
    printf '%s\n' "$resources" | crm --wait configure load update -
    [ "$before" = "$(cibadmin --query --scope configuration)" ] || echo changed
  register: buoy_resources
  changed_when: "'changed' in buoy_resources.stdout_lines"
  run_once: true
