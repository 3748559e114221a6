using System.Runtime.InteropServices;

namespace Buoy.Linux;

/// <summary>crypt(3): one-way encryption of passwords.</summary>
public static unsafe class PasswordHash
{
    /// <summary>The library's names: distributions have either, and slim images none.</summary>
    private static readonly string[] Libraries = ["libcrypt.so.1", "libcrypt.so.2"];

    private static readonly Lock Gate = new();
    private static readonly delegate* unmanaged<byte*, byte*, byte*> Function = Find();

    /// <summary>Is there a library that can do it?</summary>
    public static bool IsAvailable => Function is not null;

    /// <summary>
    /// The hash of a password by a setting (an earlier hash serves); empty where it is not supported.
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
