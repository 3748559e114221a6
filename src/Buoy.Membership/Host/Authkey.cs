using Buoy.Linux.Files;
using Buoy.Membership.Configuration;
using Buoy.Membership.Transport;

namespace Buoy.Membership.Host;

public static class Authkey
{
    private const string DefaultPath = "/etc/corosync/authkey";

    /// <summary>Returns the key's file, or null if the ring has no key or corosync.conf holds it.</summary>
    public static string? PathOf(CorosyncConfig config, string? given) =>
        config.Crypto.Enabled && !IsInline(config, given) ? given ?? config.KeyFile ?? DefaultPath : null;

    /// <summary>
    /// Reads the key that a configuration requires. Throws <see cref="IOException"/>, also if the ring would admit
    /// any machine.
    /// </summary>
    /// <param name="given">The file that the command line names.</param>
    public static byte[] Read(CorosyncConfig config, string? given)
    {
        if (config.Refusal is { } refusal)
        {
            throw new IOException(refusal);
        }

        if (!config.Crypto.Enabled)
        {
            return [];
        }

        string path = given ?? config.KeyFile ?? DefaultPath;
        bool inline = IsInline(config, given);
        byte[] key;
        try
        {
            key = inline ? System.Text.Encoding.UTF8.GetBytes(config.Key!) : InputFile.ReadBytes(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            string why = e is FileNotFoundException or DirectoryNotFoundException
                ? "no such file. Copy it from another node; corosync-keygen makes the first one." : e.Message;
            string need = config.IsKeyImplied ? "does not say crypto_cipher: none" : "sets crypto_hash";
            throw new IOException($"{path}: {why} The key is needed: {config.File} {need}.", e);
        }

        if (key.Length < DatagramCrypto.MinKeySize)
        {
            throw new IOException(
                $"{(inline ? $"{config.File}: key" : path)}: the key has {key.Length} bytes; expected "
                + $"{DatagramCrypto.MinKeySize} or more, as corosync-keygen makes");
        }

        return key;
    }

    private static bool IsInline(CorosyncConfig config, string? given) =>
        given is null && config is { Key: not null, KeyFile: null };
}
