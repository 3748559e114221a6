# The example's files; then a newer package on one node after the other, while a client asks.
[ -z "${BUOY_BOOT_FROM:-}" ] || for n in "${nodes[@]}"; do rm "$work/$n/root/root/"*.deb; cp "$BUOY_BOOT_FROM" "$work/$n/root/root/"; done
. "$(dirname "${BASH_SOURCE[0]}")/files.sh"
until_true 60 "the address answers" answers
on hapx-node01 "crm configure show >cluster.crm"
on hapx-node01 "crm_verify -L"
dpkg-deb -R "$package" "$work/newer"
sed -i 's/^Version: .*/&+1/' "$work/newer/DEBIAN/control"
dpkg-deb --root-owner-group -Znone -b "$work/newer" "$work/newer.deb" >/dev/null
load
for n in "${nodes[@]}"; do
  idle "$n"
  put "$n" "$work/newer.deb" /root/newer.deb
  on "$n" "apt install -y ./newer.deb"
  until_true 60 "both nodes are online" online
  idle "$n"
  inside "$n" "journalctl -b -u buoy --no-pager | grep -iE 'left-over|remains running|unclean|changed on disk'" && { say "frightening lines"; exit 1; }
done
unload
# An upgrade does not turn protection on, and the power-off that follows needs it.
[ -z "${BUOY_BOOT_FROM:-}" ] || on hapx-node01 "crm resource param virtual-ip-resource set protection auto"
