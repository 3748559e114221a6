using System.Runtime.InteropServices;
using Buoy.Linux;
using static Buoy.Linux.OpenSslRecords;

namespace Buoy.Tls;

/// <summary>
/// What OpenSSL reads records from and writes them to: two trays that all connections of a thread share, one after the
/// other. So no connection has buffers of its own while nothing moves, what came at once is decrypted at once, and many
/// records leave in one send.
/// </summary>
public sealed unsafe class TlsShard : IDisposable
{
    /// <summary>Bytes that are received at once at most.</summary>
    public const int InSize = 65536;

    /// <summary>The longest record on the wire (RFC 8446, 5.2), with room to spare.</summary>
    public const int MaxRecord = 16384 + 256 + 5;

    private const int FirstOutSize = 81920;
    private readonly RecordBuffers* _trays;
    private readonly nint _method;
    private readonly nint _bio;

    /// <summary>Needs <see cref="TlsLibrary.Problem"/> to be null.</summary>
    public TlsShard()
    {
        _trays = (RecordBuffers*)NativeMemory.AllocZeroed((nuint)sizeof(RecordBuffers));
        _trays->In = (byte*)NativeMemory.Alloc(InSize + MaxRecord);
        _trays->Out = (byte*)NativeMemory.Alloc(FirstOutSize);
        _trays->OutSize = FirstOutSize;
        fixed (byte* name = "trays"u8)
        {
            _method = BIO_meth_new(OwnType, name);
        }

        _ = BIO_meth_set_read(_method, (nint)(delegate* unmanaged<nint, byte*, int, int>)&Read);
        _ = BIO_meth_set_write(_method, (nint)(delegate* unmanaged<nint, byte*, int, int>)&Write);
        _ = BIO_meth_set_ctrl(_method, (nint)(delegate* unmanaged<nint, int, nint, nint, nint>)&Control);
        _bio = OpenSsl.BIO_new(_method);
        BIO_set_data(_bio, (nint)_trays);
        BIO_set_init(_bio, 1);
    }

    /// <summary>Records that came, and what was noted of the connection that is being worked for.</summary>
    internal struct RecordBuffers
    {
        public byte* In;
        public int InAt;
        public int InEnd;
        public byte* Out;
        public int OutLength;
        public int OutSize;

        /// <summary>The first errors of the verification: of the certificate, of those above it, and where.</summary>
        public int CertificateError;
        public int AuthorityError;
        public int AuthorityDepth;

        /// <summary>A reference to the peer's certificate, if its verification has failed.</summary>
        public nint Refused;

        /// <summary>What is left of the connection's <see cref="PostHandshakeBudget"/>.</summary>
        public int MessagesLeft;
    }

    /// <summary>Where records are to be received; as much as <see cref="InSize"/> and a record.</summary>
    public byte* In => _trays->In;

    /// <summary>Records that nobody read yet.</summary>
    public ReadOnlySpan<byte> Unread => new(_trays->In + _trays->InAt, _trays->InEnd - _trays->InAt);

    /// <summary>Records that are to be sent.</summary>
    public ReadOnlySpan<byte> Out => new(_trays->Out, _trays->OutLength);

    internal nint Bio => _bio;

    internal RecordBuffers* Notes => _trays;

    /// <summary>So many bytes stand in <see cref="In"/>.</summary>
    public void Fill(int length)
    {
        _trays->InAt = 0;
        _trays->InEnd = length;
    }

    /// <summary>Empties <see cref="In"/>. The records that nobody read stay valid until it is filled again.</summary>
    public ReadOnlySpan<byte> TakeUnread()
    {
        var unread = Unread;
        Fill(0);
        return unread;
    }

    /// <summary>What was to be sent is sent, or kept elsewhere.</summary>
    public void Clear() => _trays->OutLength = 0;

    /// <summary>All connections of the thread are closed.</summary>
    public void Dispose()
    {
        _ = OpenSsl.BIO_free(_bio);
        BIO_meth_free(_method);
        NativeMemory.Free(_trays->In);
        NativeMemory.Free(_trays->Out);
        NativeMemory.Free(_trays);
    }

    [UnmanagedCallersOnly]
    private static int Read(nint bio, byte* into, int length)
    {
        var t = (RecordBuffers*)BIO_get_data(bio);
        int n = Math.Min(length, t->InEnd - t->InAt);
        if (n <= 0)
        {
            BIO_set_flags(bio, RetryRead);
            return -1;
        }

        BIO_clear_flags(bio, RetryAny);
        Buffer.MemoryCopy(t->In + t->InAt, into, length, n);
        t->InAt += n;
        return n;
    }

    [UnmanagedCallersOnly]
    private static int Write(nint bio, byte* data, int length)
    {
        var t = (RecordBuffers*)BIO_get_data(bio);
        BIO_clear_flags(bio, RetryAny);
        if (t->OutLength + length > t->OutSize)
        {
            t->OutSize = 2 * (t->OutLength + length);
            t->Out = (byte*)NativeMemory.Realloc(t->Out, (nuint)t->OutSize);
        }

        Buffer.MemoryCopy(data, t->Out + t->OutLength, t->OutSize - t->OutLength, length);
        t->OutLength += length;
        return length;
    }

    [UnmanagedCallersOnly]
    private static nint Control(nint bio, int command, nint number, nint pointer) => command == Flush ? 1 : 0;
}
