"""The lab: machines, networks, stacks, traffic, faults and verdicts. Scenarios are in ../e2e; see dev/lab.md."""
