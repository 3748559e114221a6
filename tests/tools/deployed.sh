#!/usr/bin/env bash
# deployed.sh COMMAND…: runs a balancer, ours or HAProxy, as users do: in an empty chroot, and without privileges.
# Whatever it opens only after its start is then missing. The command stays as it is if it only checks its files, if
# the caller is not root, if UNCONFINED gives a reason, or if the files have one of these lines.
sets_own='^\s*(chroot|setcap|(user|uid|group|gid)\s+\S+\s*$)'
needs_files='^\s*(external-check|(server|log|nameserver)\s(.*\s)?(/|unix@|uxst@|uxdg@))'
needs_privileges='\s(usesrc|namespace|source\s.*\sinterface)\s'
here=${BASH_SOURCE[0]%/*}
files=() previous=
for word in "$@"; do
  [[ $word != -c ]] || exec "$@"
  [[ $previous != -f || ! -f $word ]] || files+=("$word")
  previous=$word
done
[[ $EUID = 0 && -z ${UNCONFINED:-} && ${#files[@]} != 0 ]] || exec "$@"
! grep -Eq "$sets_own|$needs_files|$needs_privileges" "${files[@]}" || exec "$@"

[[ $here = /* ]] || here=$PWD/$here
export BUOY_EMPTY_ROOT=$here/../../out/empty
[[ -d $BUOY_EMPTY_ROOT ]] || mkdir -p "$BUOY_EMPTY_ROOT"
exec "$@" -f "$here/deployed.cfg"
