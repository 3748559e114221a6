using Buoy.Linux;

namespace Buoy.Splice.Tests;

/// <summary>
/// A bad cable: a program at an interface's door that drops some of what arrives (the kernel's netem is a module that
/// few have).
/// </summary>
internal static class Loss
{
    private static readonly byte[] Pass = [0xB7, 0, 0, 0, 0, 0, 0, 0, 0x95, 0, 0, 0, 0, 0, 0, 0];

    /// <summary>In the calling thread's namespace; it ends with that.</summary>
    public static void Begin(int link, int percent)
    {
        byte[] drop =
        [
            0x85, 0, 0, 0, 7, 0, 0, 0,                   // call get_prandom_u32
            0x94, 0, 0, 0, 100, 0, 0, 0,                 // r0 %= 100
            0xA5, 0, 2, 0, (byte)percent, 0, 0, 0,       // if r0 < percent goto +2
            .. Pass,
            0xB7, 0, 0, 0, 2, 0, 0, 0,                   // r0 = TC_ACT_SHOT
            0x95, 0, 0, 0, 0, 0, 0, 0,                   // exit
        ];
        TcFilter.Attach(link, Bpf.LoadClassifier("loss", drop, "MIT"), Bpf.LoadClassifier("no_loss", Pass, "MIT"));
    }
}
