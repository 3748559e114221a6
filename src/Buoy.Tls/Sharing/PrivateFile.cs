using Buoy.Linux;

namespace Buoy.Tls.Sharing;

/// <summary>Files with keys: for their owner only, and whole or not there.</summary>
public static class PrivateFile
{
    public static void Write(string path, string text) =>
        AtomicFile.Write(path, text, AtomicFile.OwnerOnly, flush: true);
}
