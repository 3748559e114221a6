"""Floating IPs beyond one segment: BGP routers and a fake cloud provider."""
