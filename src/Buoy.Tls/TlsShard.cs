using System.Runtime.InteropServices;
using Buoy.Linux.Crypto;
using static Buoy.Linux.Crypto.OpenSslRecords;

namespace Buoy.Tls;

/// <summary>
/// The input and output buffers from which OpenSSL reads records and to which it writes them. All connections of a
/// thread use them in turn. So an idle connection has no buffers of its own, data that arrived together is decrypted
/// together, and many records go out in one send.
/// </summary>
public sealed unsafe class TlsShard : IDisposable
{
    /// <summary>The maximum number of bytes that are received at once.</summary>
    public const int InSize = 65536;

    /// <summary>The longest record on the wire (RFC 8446, 5.2), with room to spare.</summary>
    public const int MaxRecord = 16384 + 256 + 5;

    private const int FirstOutSize = 81920;
    private readonly RecordBuffers* _buffers;
    private readonly nint _method;
    private readonly nint _bio;

    /// <summary>Needs <see cref="TlsLibrary.Problem"/> to be null.</summary>
    public TlsShard()
    {
        _buffers = (RecordBuffers*)NativeMemory.AllocZeroed((nuint)sizeof(RecordBuffers));
        _buffers->In = (byte*)NativeMemory.Alloc(InSize + MaxRecord);
        _buffers->Out = (byte*)NativeMemory.Alloc(FirstOutSize);
        _buffers->OutSize = FirstOutSize;
        fixed (byte* name = "trays"u8)
        {
            _method = BIO_meth_new(OwnType, name);
        }

        _ = BIO_meth_set_read(_method, (nint)(delegate* unmanaged<nint, byte*, int, int>)&Read);
        _ = BIO_meth_set_write(_method, (nint)(delegate* unmanaged<nint, byte*, int, int>)&Write);
        _ = BIO_meth_set_ctrl(_method, (nint)(delegate* unmanaged<nint, int, nint, nint, nint>)&Control);
        _bio = OpenSsl.BIO_new(_method);
        BIO_set_data(_bio, (nint)_buffers);
        BIO_set_init(_bio, 1);
    }

    /// <summary>
    /// The record buffers, and what the callbacks have recorded about the connection that is currently using them.
    /// </summary>
    internal struct RecordBuffers
    {
        public byte* In;
        public int InAt;
        public int InEnd;
        public byte* Out;
        public int OutLength;
        public int OutSize;

        /// <summary>
        /// The first verification errors: that of the certificate, that of its CAs, and the depth of the latter.
        /// </summary>
        public int CertificateError;
        public int AuthorityError;
        public int AuthorityDepth;

        /// <summary>A reference to the peer's certificate, if its verification has failed.</summary>
        public nint Refused;

        /// <summary>What is left of the connection's <see cref="PostHandshakeBudget"/>.</summary>
        public int MessagesLeft;
    }

    /// <summary>The input buffer. It holds <see cref="InSize"/> bytes plus one record.</summary>
    public byte* In => _buffers->In;

    /// <summary>The records that OpenSSL has not read yet.</summary>
    public ReadOnlySpan<byte> Unread => new(_buffers->In + _buffers->InAt, _buffers->InEnd - _buffers->InAt);

    /// <summary>Records that are to be sent.</summary>
    public ReadOnlySpan<byte> Out => new(_buffers->Out, _buffers->OutLength);

    internal nint Bio => _bio;

    internal RecordBuffers* Notes => _buffers;

    /// <summary>Declares that <see cref="In"/> holds this many bytes.</summary>
    public void Fill(int length)
    {
        _buffers->InAt = 0;
        _buffers->InEnd = length;
    }

    /// <summary>
    /// Empties <see cref="In"/> and returns the unread records. They stay valid until it is filled again.
    /// </summary>
    public ReadOnlySpan<byte> TakeUnread()
    {
        var unread = Unread;
        Fill(0);
        return unread;
    }

    /// <summary>Empties the output buffer, after its content has been sent or copied elsewhere.</summary>
    public void Clear() => _buffers->OutLength = 0;

    /// <summary>Frees the buffers. All connections of the thread must be closed before.</summary>
    public void Dispose()
    {
        _ = OpenSsl.BIO_free(_bio);
        BIO_meth_free(_method);
        NativeMemory.Free(_buffers->In);
        NativeMemory.Free(_buffers->Out);
        NativeMemory.Free(_buffers);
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
