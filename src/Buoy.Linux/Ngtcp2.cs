using System.Runtime.InteropServices;
using Buoy.Linux.Sockets;

namespace Buoy.Linux;

/// <summary>
/// The machine's ngtcp2, the QUIC transport. Its structs have version numbers, and later libraries accept these ones.
/// Distributions build it with assertions: a call in the wrong state aborts the process.
/// </summary>
public static unsafe partial class Ngtcp2
{
    public const int SettingsVersion = 2, ParametersVersion = 1, CallbacksVersion = 1, InfoVersion = 1;

    /// <summary>NGTCP2_ERR_…</summary>
    public const int StreamBlocked = -208, CryptoFailed = -213, DecryptFailed = -218, StreamShut = -219,
        StreamNotFound = -220, Closing = -223, Draining = -224, WriteMore = -230, NeedsRetry = -231, Dropped = -232,
        HandshakeTimeout = -236, IdleTimeout = -238, CallbackFailed = -502;

    private const string Library = "libngtcp2.so.16";
    private const int Oldest = 0x010b00;

    private static readonly Lazy<bool> Found = new(
        static () => NativeLibrary.TryLoad(Library, out _) && ngtcp2_version(Oldest) != 0);

    /// <summary>
    /// Why QUIC is unavailable, or null if it is available. This loads the library, so it must be read before a chroot.
    /// </summary>
    public static string? Problem
    {
        get
        {
            if (Found.Value)
            {
                return null;
            }

            return $"QUIC needs {Library}, version 1.11 or later (package libngtcp2-16)";
        }
    }

    /// <summary>Positions in ngtcp2_callbacks.</summary>
    public enum Callback
    {
        ClientInitial = 1, CryptoData = 2, Encrypt = 5, Decrypt = 6, HeaderMask = 7, StreamData = 8, Acknowledged = 9,
        StreamClosed = 11, Random = 16, NewId = 17, RemoveId = 18, UpdateKey = 19, PathValidated = 20,
        StreamReset = 22, StreamCredit = 25, DeleteAead = 29, DeleteCipher = 30, PathChallenge = 34, Count = 40,
    }

    /// <summary>ngtcp2_cid</summary>
    [StructLayout(LayoutKind.Explicit, Size = 32)]
    public struct Cid
    {
        [FieldOffset(0)] public nint Length;
        [FieldOffset(8)] public fixed byte Data[20];
    }

    /// <summary>ngtcp2_vec</summary>
    [StructLayout(LayoutKind.Explicit, Size = 16)]
    public struct Vector
    {
        [FieldOffset(0)] public byte* Data;
        [FieldOffset(8)] public nint Length;
    }

    /// <summary>ngtcp2_path</summary>
    [StructLayout(LayoutKind.Explicit, Size = 40)]
    public struct Route
    {
        [FieldOffset(0)] public DatagramAddress* Local;
        [FieldOffset(8)] public uint LocalLength;
        [FieldOffset(16)] public DatagramAddress* Remote;
        [FieldOffset(24)] public uint RemoteLength;
    }

    /// <summary>ngtcp2_crypto_ctx</summary>
    [StructLayout(LayoutKind.Explicit, Size = 48)]
    public struct CryptoContext
    {
        [FieldOffset(0)] public nint Aead;
        [FieldOffset(8)] public nint Overhead;
        [FieldOffset(24)] public nint Mask;
        [FieldOffset(32)] public ulong MaxEncrypted;
        [FieldOffset(40)] public ulong MaxFailed;
    }

    /// <summary>ngtcp2_pkt_hd</summary>
    [StructLayout(LayoutKind.Explicit, Size = 112)]
    public struct Header
    {
        [FieldOffset(0)] public Cid Destination;
        [FieldOffset(32)] public Cid Source;
        [FieldOffset(72)] public byte* Token;
        [FieldOffset(80)] public nint TokenLength;
        [FieldOffset(104)] public uint Version;
    }

    /// <summary>ngtcp2_ccerr</summary>
    [StructLayout(LayoutKind.Explicit, Size = 40)]
    public struct CloseReason
    {
        [FieldOffset(0)] public int IsOfApplication;
        [FieldOffset(8)] public long Code;
    }

    /// <summary>ngtcp2_conn_info</summary>
    [StructLayout(LayoutKind.Explicit, Size = 56)]
    public struct PathInfo
    {
        [FieldOffset(8)] public long MinRtt;
        [FieldOffset(16)] public long SmoothedRtt;
        [FieldOffset(32)] public long Window;
        [FieldOffset(48)] public long InFlight;
    }

    /// <summary>ngtcp2_settings</summary>
    [StructLayout(LayoutKind.Explicit, Size = 184)]
    public struct Settings
    {
        [FieldOffset(8)] public int Congestion;
        [FieldOffset(16)] public long Now;
        [FieldOffset(48)] public byte* Token;
        [FieldOffset(56)] public nint TokenLength;
        [FieldOffset(64)] public int TokenKind;
        [FieldOffset(112)] public long HandshakeTimeout;
    }

    /// <summary>ngtcp2_transport_params</summary>
    [StructLayout(LayoutKind.Explicit, Size = 344)]
    public struct Parameters
    {
        [FieldOffset(96)] public Cid OriginalId;
        [FieldOffset(160)] public Cid RetryId;
        [FieldOffset(200)] public long StreamWindow;
        [FieldOffset(208)] public long OneWayWindow;
        [FieldOffset(216)] public long Window;
        [FieldOffset(224)] public long Streams;
        [FieldOffset(232)] public long OneWayStreams;
        [FieldOffset(240)] public long IdleTimeout;
        [FieldOffset(248)] public long MaxDatagram;
        [FieldOffset(256)] public long ActiveIds;
        [FieldOffset(288)] public byte HasResetToken;
        [FieldOffset(290)] public byte HasOriginalId;
        [FieldOffset(292)] public byte HasRetryId;
        [FieldOffset(294)] public fixed byte ResetToken[16];
    }

    [LibraryImport(Library)]
    public static partial nint ngtcp2_version(int min);

    [LibraryImport(Library)]
    public static partial int ngtcp2_accept(Header* header, byte* packet, nint length);

    [LibraryImport(Library)]
    public static partial void ngtcp2_settings_default_versioned(int version, Settings* settings);

    [LibraryImport(Library)]
    public static partial void ngtcp2_transport_params_default_versioned(int version, Parameters* parameters);

    [LibraryImport(Library)]
    public static partial int ngtcp2_conn_server_new_versioned(
        nint* made, Cid* theirs, Cid* ours, Route* route, uint version, int callbacksVersion, void** callbacks,
        int settingsVersion, Settings* settings, int parametersVersion, Parameters* parameters, nint memory, nint user);

    [LibraryImport(Library)]
    public static partial void ngtcp2_conn_del(nint c);

    [LibraryImport(Library)]
    public static partial int ngtcp2_conn_read_pkt_versioned(
        nint c, Route* route, int infoVersion, nint info, byte* packet, nint length, long now);

    [LibraryImport(Library)]
    public static partial nint ngtcp2_conn_writev_stream_versioned(
        nint c, Route* route, int infoVersion, nint info, byte* into, nint room, nint* taken, uint flags, long stream,
        Vector* data, nint count, long now);

    [LibraryImport(Library)]
    public static partial nint ngtcp2_conn_write_connection_close_versioned(
        nint c, Route* route, int infoVersion, nint info, byte* into, nint room, CloseReason* reason, long now);

    [LibraryImport(Library)]
    public static partial long ngtcp2_err_infer_quic_transport_error_code(int error);

    [LibraryImport(Library)]
    public static partial int ngtcp2_conn_handle_expiry(nint c, long now);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial ulong ngtcp2_conn_get_expiry(nint c);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial nint ngtcp2_conn_get_send_quantum(nint c);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial void ngtcp2_conn_update_pkt_tx_time(nint c, long now);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial void ngtcp2_conn_set_keep_alive_timeout(nint c, long timeout);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial Route* ngtcp2_conn_get_path(nint c);

    [LibraryImport(Library)]
    public static partial void ngtcp2_conn_get_conn_info_versioned(nint c, int version, PathInfo* info);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial long ngtcp2_conn_get_max_stream_data_left(nint c, long stream);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial void ngtcp2_conn_extend_max_streams_bidi(nint c, nint count);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial void ngtcp2_conn_extend_max_offset(nint c, long bytes);

    [LibraryImport(Library)]
    public static partial int ngtcp2_conn_extend_max_stream_offset(nint c, long stream, long bytes);

    [LibraryImport(Library)]
    public static partial int ngtcp2_conn_open_uni_stream(nint c, long* stream, nint user);

    [LibraryImport(Library)]
    public static partial int ngtcp2_conn_shutdown_stream(nint c, uint flags, long stream, long code);

    [LibraryImport(Library)]
    public static partial int ngtcp2_conn_shutdown_stream_read(nint c, uint flags, long stream, long code);

    [LibraryImport(Library)]
    public static partial void ngtcp2_conn_set_initial_crypto_ctx(nint c, CryptoContext* terms);

    [LibraryImport(Library)]
    public static partial void ngtcp2_conn_set_crypto_ctx(nint c, CryptoContext* terms);

    [LibraryImport(Library)]
    public static partial int ngtcp2_conn_install_initial_key(
        nint c, nint* rxAead, byte* rxIv, nint* rxMask, nint* txAead, byte* txIv, nint* txMask, nint ivLength);

    [LibraryImport(Library)]
    public static partial int ngtcp2_conn_install_rx_handshake_key(
        nint c, nint* aead, byte* iv, nint ivLength, nint* mask);

    [LibraryImport(Library)]
    public static partial int ngtcp2_conn_install_tx_handshake_key(
        nint c, nint* aead, byte* iv, nint ivLength, nint* mask);

    [LibraryImport(Library)]
    public static partial int ngtcp2_conn_install_rx_key(
        nint c, byte* secret, nint length, nint* aead, byte* iv, nint ivLength, nint* mask);

    [LibraryImport(Library)]
    public static partial int ngtcp2_conn_install_tx_key(
        nint c, byte* secret, nint length, nint* aead, byte* iv, nint ivLength, nint* mask);

    [LibraryImport(Library)]
    public static partial int ngtcp2_conn_submit_crypto_data(nint c, int level, byte* data, nint length);

    [LibraryImport(Library)]
    public static partial nint ngtcp2_conn_encode_local_transport_params(nint c, byte* into, nint room);

    [LibraryImport(Library)]
    public static partial int ngtcp2_conn_decode_and_set_remote_transport_params(nint c, byte* data, nint length);

    [LibraryImport(Library)]
    public static partial void ngtcp2_conn_tls_handshake_completed(nint c);

    [LibraryImport(Library)]
    public static partial Cid* ngtcp2_conn_get_dcid(nint c);
}
