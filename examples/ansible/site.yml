# ansible-playbook -i INVENTORY site.yml -e buoy_package=FILE.deb -e buoy_files=DIR
- name: Run Buoy on the load balancers
  hosts: balancers
  become: true
  any_errors_fatal: true
  roles:
    - buoy
