using System.Runtime.InteropServices;

namespace Buoy.Linux.Crypto;

/// <summary>
/// The functions of OpenSSL 3 that encrypt and authenticate session tickets, loaded like those of
/// <see cref="OpenSsl"/>.
/// </summary>
internal static unsafe partial class OpenSslTickets
{
    [LibraryImport(OpenSsl.Ssl)]
    public static partial int SSL_CTX_set_tlsext_ticket_key_evp_cb(nint context, nint callback);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial nint EVP_aes_128_cbc();

    [LibraryImport(OpenSsl.Crypto)]
    public static partial nint EVP_aes_256_cbc();

    [LibraryImport(OpenSsl.Crypto)]
    public static partial int EVP_CipherInit_ex(
        nint context, nint cipher, nint engine, byte* key, byte* vector, int encrypts);

    [LibraryImport(OpenSsl.Crypto)]
    private static partial int EVP_MAC_CTX_set_params(nint context, Parameter* parameters);

    /// <summary>OSSL_PARAM.</summary>
    private readonly struct Parameter(byte* name, uint type, void* data, nuint size)
    {
        public readonly byte* Name = name;
        public readonly uint Type = type;
        public readonly void* Data = data;
        public readonly nuint Size = size;
        public readonly nuint ReturnSize = 0;
    }

    /// <summary>Sets up a MAC context for HMAC-SHA256 with a key.</summary>
    public static bool SetHash(nint context, byte* key, int size)
    {
        const int Text = 4, Bytes = 5;
        fixed (byte* keyName = "key"u8, digestName = "digest"u8, digest = "sha256"u8)
        {
            var list = stackalloc Parameter[3];
            list[0] = new Parameter(keyName, Bytes, key, (nuint)size);
            list[1] = new Parameter(digestName, Text, digest, 6);
            list[2] = default;
            return EVP_MAC_CTX_set_params(context, list) == 1;
        }
    }
}
