# containerd takes the image, under the name that a kubelet makes of the example's manifest.
n=hapx-node01; fetch $n containerd
power $n; until_true 120 "$n has booted" booted $n
put $n "${package%.deb}.oci.tar.gz" /root/
on $n "mkdir /var/lib/containerd && mount -t tmpfs none /var/lib/containerd && apt-get install -y containerd >apt.log 2>&1"
on $n "zcat buoy_*.oci.tar.gz | ctr -n k8s.io images import -"
image="$(sed -n 's/^ *image: //p' "$root/examples/kubernetes/buoy-pod.yaml")"
on $n "ctr -n k8s.io images ls -q | tee images; grep -qx '$image' images"
# A kubelet puts a registry before a name that has none.
[[ "$image" == localhost/* ]] || { say "the manifest's image is '$image', expected localhost/…"; exit 1; }
on $n "ctr -n k8s.io images mount $image /mnt && chroot /mnt /usr/bin/buoy --version"
say "all went well"; exit 0
