# One apply loads the file on all nodes, and takes it back if it breaks a probe.
# A node whose daemon has only just started has loaded the file already, and may not know the resources yet.
- name: Apply the balancer's files
  ansible.builtin.shell: |
    set -e
    revisions=$(buoy revisions --json)
    [ "$revisions" = "[]" ] || buoy apply {{ buoy_apply_options | default("") }}
  changed_when: true
  run_once: true
