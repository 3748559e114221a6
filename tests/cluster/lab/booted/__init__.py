"""The example on machines that boot and run the package: for the promise matrix and the nemesis."""
