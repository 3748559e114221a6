using System.Runtime.InteropServices;
using System.Runtime.Intrinsics.X86;

namespace Buoy.Linux;

/// <summary>
/// struct epoll_event (linux/eventpoll.h). On x86-64 it is packed into 12 bytes; everywhere else it has padding before
/// the data, and 16 bytes. Read the kernel's arrays with <see cref="At"/>. The test for the processor is a compile-time
/// constant.
/// </summary>
[StructLayout(LayoutKind.Explicit, Size = 16)]
public unsafe struct EpollEvent
{
    /// <summary>EPOLLIN and so on.</summary>
    [FieldOffset(0)]
    public uint Events;

    [FieldOffset(4)]
    private ulong _packed;

    [FieldOffset(8)]
    private ulong _padded;

    /// <summary>The user data that the descriptor was registered with.</summary>
    public ulong Data
    {
        readonly get => X86Base.IsSupported ? _packed : _padded;
        set
        {
            if (X86Base.IsSupported)
            {
                _packed = value;
            }
            else
            {
                _padded = value;
            }
        }
    }

    /// <summary>Bytes from one event to the next.</summary>
    /// <param name="isX86">True for x86-64, and false for any other processor.</param>
    public static int Stride(bool isX86) => isX86 ? 12 : 16;

    /// <summary>
    /// Returns an event of an array that the kernel has filled. The array must have sizeof(EpollEvent) bytes for each
    /// event.
    /// </summary>
    public static EpollEvent* At(EpollEvent* events, int index) =>
        (EpollEvent*)((byte*)events + (index * Stride(X86Base.IsSupported)));
}
