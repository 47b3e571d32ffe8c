"""The disks, the network, the clusters and the stories of tests/perf/sick.py."""
