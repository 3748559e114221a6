using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using System.Text;
using Buoy.Linux.Crypto;
using static Buoy.Linux.Crypto.OpenSslRecords;

namespace Buoy.Tls;

/// <summary>
/// The properties of a TLS connection that rules and logs use. Each is computed on demand, and only the peer's
/// certificate is kept for the next time.
/// </summary>
public static unsafe class TlsConnectionInfo
{
    private const int RandomSize = 32, MaxSecret = 64, MaxFinished = 64;
    private const int GetNegotiatedGroup = 134, AlternativeNames = 85;
    private static readonly ConcurrentDictionary<nint, string> CipherNames = new();

    extension(TlsConnection tls)
    {
        /// <summary>The protocol version, such as TLSv1.3.</summary>
        public string Version => SSL_version(tls.Pointer) switch
        {
            0x304 => "TLSv1.3", 0x303 => "TLSv1.2", 0x302 => "TLSv1.1", 0x301 => "TLSv1", 0x300 => "SSLv3",
            _ => "unknown",
        };

        /// <summary>
        /// The cipher's name, such as TLS_AES_256_GCM_SHA384, or null if none has been negotiated yet.
        /// </summary>
        public string? Cipher
        {
            get
            {
                nint cipher = SSL_get_current_cipher(tls.Pointer);
                if (cipher != 0)
                {
                    return CipherNames.GetOrAdd(
                        cipher, static c => Marshal.PtrToStringUTF8((nint)SSL_CIPHER_get_name(c)) ?? "");
                }

                return null;
            }
        }

        /// <summary>Returns OpenSSL's name for a cipher's number, or null if OpenSSL does not know it.</summary>
        public string? CipherName(ushort number)
        {
            byte* bytes = stackalloc byte[] { (byte)(number >> 8), (byte)number };
            nint cipher = SSL_CIPHER_find(tls.Pointer, bytes);
            if (cipher == 0)
            {
                return null;
            }

            return Marshal.PtrToStringUTF8((nint)SSL_CIPHER_get_name(cipher));
        }

        /// <summary>Whether the connection resumes an earlier session.</summary>
        public bool IsResumed => SSL_session_reused(tls.Pointer) == 1;

        /// <summary>The SNI name that the client asked for, or null if it sent none.</summary>
        public string? ServerName => Marshal.PtrToStringUTF8((nint)SSL_get_servername(tls.Pointer, 0));

        /// <summary>The SNI name in OpenSSL's own memory. It is empty if the client sent none.</summary>
        public ReadOnlySpan<byte> ServerNameBytes =>
            MemoryMarshal.CreateReadOnlySpanFromNullTerminated(SSL_get_servername(tls.Pointer, 0));

        /// <summary>The key size of the cipher's algorithm, in bits.</summary>
        public int AlgorithmBits
        {
            get
            {
                int bits = 0;
                nint cipher = SSL_get_current_cipher(tls.Pointer);
                _ = cipher == 0 ? 0 : SSL_CIPHER_get_bits(cipher, &bits);
                return bits;
            }
        }

        /// <summary>Bits of the cipher's key that are secret.</summary>
        public int SecretBits
        {
            get
            {
                nint cipher = SSL_get_current_cipher(tls.Pointer);
                if (cipher != 0)
                {
                    return SSL_CIPHER_get_bits(cipher, null);
                }

                return 0;
            }
        }

        /// <summary>
        /// OpenSSL's verification result for the peer's certificate. It is 0 if the certificate is valid or the peer
        /// has none.
        /// </summary>
        public long VerifyResult => OpenSsl.SSL_get_verify_result(tls.Pointer);

        /// <summary>
        /// The peer's certificate, or null if it presented none, in this handshake or in the one that created the
        /// session.
        /// </summary>
        public CertificateInfo? PeerCertificate
        {
            get
            {
                nint certificate = SSL_get1_peer_certificate(tls.Pointer);
                nint shown = certificate != 0 ? certificate : tls.RefusedCertificate;
                var facts = shown == 0 ? null : tls.FactsOfPeer(shown);
                OpenSsl.X509_free(certificate);
                return facts;
            }
        }

        /// <summary>Did the peer show a certificate in this handshake or an earlier one?</summary>
        public bool HasPeerCertificate
        {
            get
            {
                nint certificate = SSL_get1_peer_certificate(tls.Pointer);
                OpenSsl.X509_free(certificate);
                return certificate != 0;
            }
        }

        /// <summary>The group of the key exchange, such as X25519, or null if none has been negotiated yet.</summary>
        public string? Curve
        {
            get
            {
                if (tls.Cipher is null)
                {
                    return null;
                }

                var group = SSL_ctrl(tls.Pointer, GetNegotiatedGroup, 0, 0);
                if (group == 0)
                {
                    return null;
                }

                return Marshal.PtrToStringUTF8(SSL_group_to_name(tls.Pointer, (int)group))?.ToUpperInvariant();
            }
        }

        /// <summary>
        /// The root CA of the peer's verified chain, or null if this handshake did not verify a chain successfully.
        /// </summary>
        public CertificateInfo? PeerRoot
        {
            get
            {
                if (tls is not { VerifyResult: 0, CertificateError: 0, AuthorityError: 0 })
                {
                    return null;
                }

                nint chain = SSL_get0_verified_chain(tls.Pointer);
                int count = chain == 0 ? 0 : OpenSslCertificates.OPENSSL_sk_num(chain);
                if (count > 0)
                {
                    return TlsCertificate.FactsOf(OpenSslCertificates.OPENSSL_sk_value(chain, count - 1));
                }

                return null;
            }
        }

        /// <summary>The alternative names of the peer's certificate, as OpenSSL prints them.</summary>
        public string? PeerNames
        {
            get
            {
                nint peer = SSL_get1_peer_certificate(tls.Pointer), bio = OpenSsl.BIO_new(OpenSsl.BIO_s_mem());
                int at = peer == 0 ? -1 : OpenSslCertificates.X509_get_ext_by_NID(peer, AlternativeNames, -1);
                if (at >= 0)
                {
                    _ = OpenSslCertificates.X509V3_EXT_print(bio, OpenSslCertificates.X509_get_ext(peer, at), 0, 0);
                }

                byte[] text = Bytes((int)OpenSsl.BIO_ctrl_pending(bio),
                    (into, size) => size == 0 ? 0 : (nuint)OpenSsl.BIO_read(bio, (byte*)into, size));
                _ = OpenSsl.BIO_free(bio);
                OpenSsl.X509_free(peer);
                OpenSsl.ERR_clear_error();
                return text.Length > 0 ? Encoding.UTF8.GetString(text) : null;
            }
        }

        /// <summary>Our own certificate.</summary>
        public CertificateInfo? OwnCertificate
        {
            get
            {
                nint own = SSL_get_certificate(tls.Pointer);
                if (own != 0)
                {
                    return TlsCertificate.FactsOf(own);
                }

                return null;
            }
        }

        /// <summary>The type and size of our own certificate's key, such as <c>RSA2048</c>.</summary>
        public string? OwnKeyName
        {
            get
            {
                nint own = SSL_get_certificate(tls.Pointer);
                if (own != 0)
                {
                    return TlsCertificate.KeyNameOf(OpenSslCertificates.X509_get0_pubkey(own));
                }

                return null;
            }
        }

        /// <summary>
        /// The certificates that the peer sent with its own, concatenated in DER in the order in which they were sent.
        /// </summary>
        public byte[] PeerChain
        {
            get
            {
                nint chain = SSL_get_peer_cert_chain(tls.Pointer);
                var all = new List<byte>();
                for (int i = 0; chain != 0 && i < OpenSslCertificates.OPENSSL_sk_num(chain); i++)
                {
                    all.AddRange(
                        TlsCertificate.FactsOf(OpenSslCertificates.OPENSSL_sk_value(chain, i))?.Der ?? []);
                }

                return [.. all];
            }
        }

        public byte[] ClientRandom => Bytes(RandomSize, (into, size) =>
            SSL_get_client_random(tls.Pointer, (byte*)into, (nuint)size));

        public byte[] ServerRandom => Bytes(RandomSize, (into, size) =>
            SSL_get_server_random(tls.Pointer, (byte*)into, (nuint)size));

        /// <summary>
        /// The first Finished message of the handshake, which is used for channel binding (tls-unique).
        /// </summary>
        public byte[] Unique => Bytes(MaxFinished, (into, size) => tls.IsClient == tls.IsResumed
            ? SSL_get_peer_finished(tls.Pointer, (byte*)into, (nuint)size)
            : SSL_get_finished(tls.Pointer, (byte*)into, (nuint)size));

        public byte[] SessionId
        {
            get
            {
                nint session = SSL_get1_session(tls.Pointer);
                uint length = 0;
                byte* id = session == 0 ? null : SSL_SESSION_get_id(session, &length);
                byte[] copy = new ReadOnlySpan<byte>(id, (int)length).ToArray();
                SSL_SESSION_free(session);
                return copy;
            }
        }

        /// <summary>The session's master secret.</summary>
        public byte[] SessionKey
        {
            get
            {
                nint session = SSL_get1_session(tls.Pointer);
                byte[] key = [];
                if (session != 0)
                {
                    key = Bytes(MaxSecret, (into, size) =>
                        SSL_SESSION_get_master_key(session, (byte*)into, (nuint)size));
                }

                SSL_SESSION_free(session);
                return key;
            }
        }

        /// <summary>
        /// OpenSSL's text for the last failure, such as <c>error:0A000102:SSL routines::unsupported protocol</c>.
        /// </summary>
        public string? ErrorText => tls.Error == 0 ? null : TextOf(tls.Error);
    }

    /// <summary>Returns OpenSSL's text for an error code.</summary>
    public static string TextOf(ulong error)
    {
        byte* text = stackalloc byte[256];
        ERR_error_string_n(error, text, 256);
        return Encoding.Latin1.GetString(MemoryMarshal.CreateReadOnlySpanFromNullTerminated(text));
    }

    private static byte[] Bytes(int max, Func<nint, int, nuint> read)
    {
        byte[] all = new byte[max];
        fixed (byte* p = all)
        {
            return all[..(int)Math.Min((nuint)max, read((nint)p, max))];
        }
    }
}
