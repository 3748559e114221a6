"""The explorer's comparison of ordinary steps: Buoy beside HAProxy with keepalived, and beside the last release."""
