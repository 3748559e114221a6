using Buoy.Linux;
using Buoy.Linux.Files;

namespace Buoy.Tests;

/// <summary>What differs between processors, kernels and C libraries.</summary>
public sealed unsafe class SystemTests
{
    /// <summary>linux/eventpoll.h: EPOLL_PACKED on x86-64 only.</summary>
    [Theory]
    [InlineData(true, 12)]
    [InlineData(false, 16)]
    public void EpollEvent_OnAProcessor_LiesAsTheKernelWritesIt(bool isX86, int stride) =>
        Assert.Equal(stride, EpollEvent.Stride(isX86));

    [Fact]
    public void EpollEvent_OfAnArray_IsReadWhereTheKernelWroteIt()
    {
        var events = stackalloc EpollEvent[3];
        for (int i = 0; i < 3; i++)
        {
            *EpollEvent.At(events, i) = default;
            EpollEvent.At(events, i)->Events = (uint)i;
            EpollEvent.At(events, i)->Data = (ulong)i + 100;
        }

        Assert.Equal([100ul, 101ul, 102ul],
            [EpollEvent.At(events, 0)->Data, EpollEvent.At(events, 1)->Data, EpollEvent.At(events, 2)->Data]);
    }

    [Fact]
    public void FolderSync_OfAFolder_Works() => DirectorySync.Sync(Path.GetTempPath());

    [Fact]
    public void Missing_Here_Nothing() => Assert.Null(SystemRequirements.Missing());

    [Fact]
    public void Load_OfALibraryThatIsNotThere_NamesThePackage() =>
        Assert.Contains("package libssl3", PlatformCryptography.Load("libnone.so.3"));
}
