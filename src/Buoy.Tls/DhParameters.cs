using Buoy.Linux.Crypto;
using static Buoy.Linux.Crypto.OpenSslCertificates;

namespace Buoy.Tls;

/// <summary>Parameters for ephemeral Diffie-Hellman. The caller must free the parameters that it gets.</summary>
public static unsafe class DhParameters
{
    /// <summary>The groups of RFC 7919, in bits.</summary>
    private static readonly int[] Sizes = [2048, 3072, 4096, 6144, 8192];

    /// <summary>
    /// Returns whether a PEM text contains DH parameters. Needs <see cref="TlsLibrary.Problem"/> to be null.
    /// </summary>
    public static bool AreIn(byte[] pem)
    {
        nint found = Read(pem);
        EVP_PKEY_free(found);
        OpenSsl.ERR_clear_error();
        return found != 0;
    }

    /// <summary>Reads the DH parameters of a PEM text. Returns 0 if it has none.</summary>
    internal static nint Read(byte[] pem)
    {
        // Left to search by itself, OpenSSL does not find them behind a key or other parameters.
        int start = pem.AsSpan().IndexOf("-----BEGIN DH PARAMETERS-----"u8);
        if (start < 0)
        {
            return 0;
        }

        fixed (byte* p = pem)
        {
            nint bio = OpenSsl.BIO_new_mem_buf(p + start, pem.Length - start);
            nint found = PEM_read_bio_Parameters(bio, 0);
            _ = OpenSsl.BIO_free(bio);
            return found;
        }
    }

    /// <summary>
    /// Returns the largest standard group of at most <paramref name="bits"/> bits, but none below 2048.
    /// </summary>
    internal static nint Standard(int bits)
    {
        nint made = 0;
        nint maker = EVP_PKEY_CTX_new_from_name(0, Dh, 0);
        if (maker != 0 && EVP_PKEY_paramgen_init(maker) == 1
            && EVP_PKEY_CTX_set_group_name(maker, $"ffdhe{Sizes.LastOrDefault(s => s <= bits, Sizes[0])}") == 1)
        {
            _ = EVP_PKEY_paramgen(maker, &made);
        }

        EVP_PKEY_CTX_free(maker);
        return made;
    }
}
