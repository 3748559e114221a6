using System.Runtime.InteropServices;

namespace Buoy.Linux;

/// <summary>crypt(3): one-way encryption of passwords.</summary>
public static unsafe class PasswordHash
{
    /// <summary>The library's possible names. Distributions have one or the other, and slim images neither.</summary>
    private static readonly string[] Libraries = ["libcrypt.so.1", "libcrypt.so.2"];

    private static readonly Lock Gate = new();
    private static readonly delegate* unmanaged<byte*, byte*, byte*> Function = Find();

    /// <summary>Whether the library was found.</summary>
    public static bool IsAvailable => Function is not null;

    /// <summary>
    /// Hashes a password with a crypt(3) setting, for which an earlier hash may be passed. Returns an empty array if
    /// that is not supported.
    /// </summary>
    public static byte[] Crypt(ReadOnlySpan<byte> password, ReadOnlySpan<byte> setting)
    {
        if (Function is null || password.Contains((byte)0))
        {
            return [];
        }

        byte[] key = [.. password, 0];
        byte[] salt = [.. setting, 0];
        lock (Gate)
        {
            fixed (byte* k = key, s = salt)
            {
                byte* hash = Function(k, s);
                if (hash is null)
                {
                    return [];
                }

                return MemoryMarshal.CreateReadOnlySpanFromNullTerminated(hash).ToArray();
            }
        }
    }

    private static delegate* unmanaged<byte*, byte*, byte*> Find()
    {
        foreach (string library in Libraries)
        {
            if (NativeLibrary.TryLoad(library, out nint handle)
                && NativeLibrary.TryGetExport(handle, "crypt", out nint address))
            {
                return (delegate* unmanaged<byte*, byte*, byte*>)address;
            }
        }

        return null;
    }
}
