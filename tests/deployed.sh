#!/usr/bin/env bash
# deployed.sh COMMAND…: runs a balancer, ours or HAProxy, as users do: in an empty chroot, and without privileges.
# Whatever it opens only after its start is then missing. The command stays as it is if it only checks its files, if
# they name a chroot or a user themselves, if the caller is not root, or if UNCONFINED gives a reason.
here=${BASH_SOURCE[0]%/*}
files=() previous=
for word in "$@"; do
  [[ $word != -c ]] || exec "$@"
  [[ $previous != -f || ! -f $word ]] || files+=("$word")
  previous=$word
done
[[ $EUID = 0 && -z ${UNCONFINED:-} && ${#files[@]} != 0 ]] || exec "$@"
! grep -Eq '^\s*(chroot|(user|uid)\s+\S+\s*$)' "${files[@]}" || exec "$@"

[[ $here = /* ]] || here=$PWD/$here
export BUOY_EMPTY_ROOT=$here/../out/empty
[[ -d $BUOY_EMPTY_ROOT ]] || mkdir -p "$BUOY_EMPTY_ROOT"
exec "$@" -f "$here/deployed.cfg"
