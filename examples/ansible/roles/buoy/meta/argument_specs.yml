argument_specs:
  main:
    short_description: Installs Buoy and keeps a cluster's files and resources
    options:
      buoy_package:
        description: Buoy's Debian package, on the control machine.
        type: path
        required: true
      buoy_files:
        description: Directory with authkey, corosync.conf, haproxy.cfg and cluster.crm. They may be in a vault.
        type: path
        required: true
      buoy_apply_options:
        description: Options of buoy apply, such as --yes for a change that clients would notice.
        type: str
