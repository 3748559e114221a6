"""A pair between sites with NAT, narrow links and firewalls. The scenario holds both ends of each connection."""
