"""The cases of `./buoy bench costs`."""
