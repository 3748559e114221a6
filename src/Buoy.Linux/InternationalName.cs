using System.Runtime.InteropServices;

namespace Buoy.Linux;

/// <summary>
/// Encodes host names as browsers do (UTS 46), with the system's libidn2. Without ICU, .NET maps no character, and
/// would give a name that no client asks for.
/// </summary>
public static partial class InternationalName
{
    private const string Library = "libidn2.so.0";
    private const int NormalizeInput = 1, Nontransitional = 8;

    /// <summary>Returns null if the name has no such form, or the machine lacks the library.</summary>
    public static string? ToAscii(string name)
    {
        if (!NativeLibrary.TryLoad(Library, out _)
            || idn2_lookup_u8(name, out nint encoded, NormalizeInput | Nontransitional) != 0)
        {
            return null;
        }

        string? ascii = Marshal.PtrToStringUTF8(encoded);
        idn2_free(encoded);
        return ascii;
    }

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int idn2_lookup_u8(string name, out nint encoded, int flags);

    [LibraryImport(Library)]
    private static partial void idn2_free(nint memory);
}
