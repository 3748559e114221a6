using System.Runtime.InteropServices;
using System.Security.Cryptography;

namespace Buoy.Linux;

/// <summary>
/// The library behind System.Security.Cryptography. .NET loads OpenSSL for the first digest, key or random number, and
/// aborts the process if that fails. So code that must survive without it reads <see cref="Problem"/> first.
/// </summary>
public static class PlatformCryptography
{
    private static readonly Lazy<string?> Found = new(static () => Load("libssl.so.3", "libssl.so.1.1"));

    /// <summary>What is missing and what to install, or null if OpenSSL is loaded. Reading this loads it.</summary>
    public static string? Problem => Found.Value;

    /// <param name="names">The library's possible file names, of which one is enough.</param>
    public static string? Load(params string[] names)
    {
        if (!Array.Exists(names, static name => NativeLibrary.TryLoad(name, out _)))
        {
            return $"{names[0]} cannot be loaded: OpenSSL 3 is needed, package libssl3 (Debian, Ubuntu) or "
                + "openssl-libs (Fedora, RHEL)";
        }

        try
        {
            // This makes .NET bind the library, which then reads openssl.cnf and loads the providers that it names.
            _ = SafeEvpPKeyHandle.OpenSslVersion;
            return null;
        }
        catch (TypeInitializationException)
        {
            return "OpenSSL could not be initialised (is its configuration file, openssl.cnf, right?)";
        }
    }
}
