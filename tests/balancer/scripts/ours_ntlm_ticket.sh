# A Kerberos ticket logs a connection in without a 401 before it. HAProxy 3.2 shares that connection with strangers.
# shellcheck shell=bash
# shellcheck source=ntlm.sh
LOGINS=ticket . "$0/ntlm.sh"
#> Negotiate ticket [200] strangers: {401} alice again: 200
