using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using System.Text;
using Buoy.Linux;
using static Buoy.Linux.OpenSslRecords;

namespace Buoy.Tls;

/// <summary>What rules and logs ask of a connection. It is made when it is asked for; nothing is kept.</summary>
public static unsafe class TlsConnectionInfo
{
    private const int RandomSize = 32, MaxSecret = 64, MaxFinished = 64;
    private const int GetNegotiatedGroup = 134, AlternativeNames = 85;
    private static readonly ConcurrentDictionary<nint, string> CipherNames = new();

    extension(TlsConnection tls)
    {
        /// <summary>TLSv1.3</summary>
        public string Version => SSL_version(tls.Pointer) switch
        {
            0x304 => "TLSv1.3", 0x303 => "TLSv1.2", 0x302 => "TLSv1.1", 0x301 => "TLSv1", 0x300 => "SSLv3",
            _ => "unknown",
        };

        /// <summary>TLS_AES_256_GCM_SHA384; null before there is one.</summary>
        public string? Cipher
        {
            get
            {
                if (SSL_get_current_cipher(tls.Pointer) is not 0 and var cipher)
                {
                    return CipherNames.GetOrAdd(
                        cipher, static c => Marshal.PtrToStringUTF8((nint)SSL_CIPHER_get_name(c)) ?? "");
                }

                return null;
            }
        }

        /// <summary>OpenSSL's name for a cipher's number; null = it does not know it.</summary>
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

        /// <summary>It goes on with the keys of an earlier one.</summary>
        public bool IsResumed => SSL_session_reused(tls.Pointer) == 1;

        /// <summary>The name that the client asked for; null = none.</summary>
        public string? ServerName => Marshal.PtrToStringUTF8((nint)SSL_get_servername(tls.Pointer, 0));

        /// <summary>The same in OpenSSL's own memory; empty = none.</summary>
        public ReadOnlySpan<byte> ServerNameBytes =>
            MemoryMarshal.CreateReadOnlySpanFromNullTerminated(SSL_get_servername(tls.Pointer, 0));

        /// <summary>Bits of the cipher's key, as the cipher has them.</summary>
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
                if (SSL_get_current_cipher(tls.Pointer) is not 0 and var cipher)
                {
                    return SSL_CIPHER_get_bits(cipher, null);
                }

                return 0;
            }
        }

        /// <summary>
        /// OpenSSL's number for what is wrong with the peer's certificate; 0 = nothing, or it has none.
        /// </summary>
        public long VerifyResult => OpenSsl.SSL_get_verify_result(tls.Pointer);

        /// <summary>The peer's certificate; null = it has shown none, now or when the session was made.</summary>
        public CertificateInfo? PeerCertificate
        {
            get
            {
                nint certificate = SSL_get1_peer_certificate(tls.Pointer);
                nint shown = certificate != 0 ? certificate : tls.RefusedCertificate;
                var facts = shown == 0 ? null : TlsCertificate.FactsOf(shown);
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

        /// <summary>The group of the key exchange: X25519; null before there is one.</summary>
        public string? Curve
        {
            get
            {
                if (tls.Cipher is not null && SSL_ctrl(tls.Pointer, GetNegotiatedGroup, 0, 0) is not 0 and var group)
                {
                    return Marshal.PtrToStringUTF8(SSL_group_to_name(tls.Pointer, (int)group))?.ToUpperInvariant();
                }

                return null;
            }
        }

        /// <summary>The authority at which this handshake's verification ended well; null = none did.</summary>
        public CertificateInfo? PeerRoot
        {
            get
            {
                if (tls is { VerifyResult: 0, CertificateError: 0, AuthorityError: 0 }
                    && SSL_get0_verified_chain(tls.Pointer) is not 0 and var chain
                    && OpenSslCertificates.OPENSSL_sk_num(chain) is > 0 and var count)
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
                if (peer != 0 && OpenSslCertificates.X509_get_ext_by_NID(peer, AlternativeNames, -1) is >= 0 and var at)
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
                if (SSL_get_certificate(tls.Pointer) is not 0 and var own)
                {
                    return TlsCertificate.FactsOf(own);
                }

                return null;
            }
        }

        /// <summary>Kind and length of our own certificate's key: <c>RSA2048</c>.</summary>
        public string? OwnKeyName
        {
            get
            {
                if (SSL_get_certificate(tls.Pointer) is not 0 and var own)
                {
                    return TlsCertificate.KeyNameOf(OpenSslCertificates.X509_get0_pubkey(own));
                }

                return null;
            }
        }

        /// <summary>
        /// The certificates that the peer sent with its own, as they were sent, one behind the other.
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
        /// The first "finished" message: whoever binds something to the connection uses it (tls-unique).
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
                byte[] key = session == 0 ? []
                    : Bytes(MaxSecret, (into, size) =>
                        SSL_SESSION_get_master_key(session, (byte*)into, (nuint)size));
                SSL_SESSION_free(session);
                return key;
            }
        }

        /// <summary>
        /// What OpenSSL calls the last failure: <c>error:0A000102:SSL routines::unsupported protocol</c>.
        /// </summary>
        public string? ErrorText => tls.Error == 0 ? null : TextOf(tls.Error);
    }

    /// <summary>OpenSSL's words for an error.</summary>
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
