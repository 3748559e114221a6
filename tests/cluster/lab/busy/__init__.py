"""Load that lasts, between hosts with the kernel's default settings."""
