using Buoy.Linux.Files;

namespace Buoy.Tls.Sharing;

/// <summary>Writes files that contain keys: atomically, and readable only by their owner.</summary>
public static class PrivateFile
{
    public static void Write(string path, string text) =>
        AtomicFile.Write(path, text, AtomicFile.OwnerOnly, flush: true);
}
