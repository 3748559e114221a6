using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;

namespace Buoy.Features.Setup;

/// <summary>Gives a haproxy.cfg that was copied from the example a password of its own.</summary>
internal static partial class StatisticsPassword
{
    private const int Bytes = 16;

    /// <summary>
    /// Returns the file with another password in each <c>stats auth admin:admin</c>. It is derived from the cluster's
    /// key, so that each node's run arrives at the same one.
    /// </summary>
    public static byte[] Replace(byte[] haproxyCfg, byte[] key)
    {
        byte[] secret = HKDF.DeriveKey(HashAlgorithmName.SHA256, key, Bytes, info: [.. "buoy statistics page"u8]);

        // Latin-1 keeps all other bytes as they are.
        string text = Encoding.Latin1.GetString(haproxyCfg);
        return Encoding.Latin1.GetBytes(ExampleLogin().Replace(text, "${1}" + Convert.ToHexStringLower(secret)));
    }

    [GeneratedRegex("""^([ \t]*stats[ \t]+auth[ \t]+["']?admin:)admin(?=["']?(\s|#|$))""", RegexOptions.Multiline)]
    private static partial Regex ExampleLogin();
}
