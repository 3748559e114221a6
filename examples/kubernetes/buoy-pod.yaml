# A static pod for files of your own: corosync.conf, authkey and haproxy.cfg are the machine's, and crm configure in the
# pod makes the resources. For the Kubernetes API alone, "buoy kubernetes manifest" needs none of that.
apiVersion: v1
kind: Pod
metadata:
  name: buoy
  namespace: kube-system
spec:
  hostNetwork: true
  priorityClassName: system-node-critical
  # Stopping moves the address first.
  terminationGracePeriodSeconds: 60
  containers:
    - name: buoy
      image: localhost/buoy:0.11.0
      imagePullPolicy: Never
      args: ["cluster"]
      securityContext:
        # The address, its guard in nf_tables, and programs in the kernel's packet path. Your files may need more
        # than the capabilities that "buoy kubernetes manifest" lists, such as a watchdog device.
        privileged: true
      volumeMounts:
        - {name: corosync, mountPath: /etc/corosync, readOnly: true}
        - {name: haproxy, mountPath: /etc/haproxy}
        - {name: state, mountPath: /var/lib/buoy}
        - {name: time, mountPath: /etc/localtime, readOnly: true}
  volumes:
    - {name: corosync, hostPath: {path: /etc/corosync, type: Directory}}
    - {name: haproxy, hostPath: {path: /etc/haproxy, type: Directory}}
    - {name: state, hostPath: {path: /var/lib/buoy, type: DirectoryOrCreate}}
    - {name: time, hostPath: {path: /etc/localtime, type: File}}
