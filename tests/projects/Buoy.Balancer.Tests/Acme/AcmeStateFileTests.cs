using Buoy.Balancer.Acme;
using Buoy.Balancer.Tests.Control;
using Buoy.Linux;
using Buoy.Tls.Sharing;

namespace Buoy.Balancer.Tests.Acme;

public sealed class AcmeStateFileTests : IDisposable
{
    private readonly Scratch _scratch = new();

    [Fact]
    public void TwoProcesses_KeepSeeingEachOther_AfterACompaction()
    {
        using AcmeStateFile old = new(_scratch["state"]), next = new(_scratch["state"]);
        old.Append(Secret("a", 1));
        old.Append(Secret("a", 2));
        old.Append(Secret("unwanted", 1));
        next.Compact(static s => s.Name != "unwanted");
        Assert.Equal(Secret("a", 2).Line, File.ReadAllText(_scratch["state"]));
        old.Append(Secret("b", 1));
        Assert.Equal([Secret("a", 2), Secret("b", 1)], next.ReadIfChanged().OrderBy(static s => s.Name));
        Assert.Empty(next.ReadIfChanged());
    }

    [Fact]
    public void Line_ThatACrashCutShort_CostsNoOther()
    {
        File.WriteAllText(_scratch["state"], Secret("a", 1).Line + Secret("a", 2).Line[..^5]);
        using var file = new AcmeStateFile(_scratch["state"]);
        file.Append(Secret("b", 1));
        Assert.Equal([Secret("a", 1), Secret("b", 1)], file.ReadIfChanged().OrderBy(static s => s.Name));
    }

    [Fact]
    public void SymbolicLink_IsNotFollowed()
    {
        File.CreateSymbolicLink(_scratch["state"], _scratch["other"]);
        Assert.Throws<LinuxException>(() => new AcmeStateFile(_scratch["state"]));
        Assert.False(File.Exists(_scratch["other"]));
    }

    public void Dispose() => _scratch.Dispose();

    private static SharedSecret Secret(string name, int version) => new(name, version, long.MaxValue, "twelve bytes");
}
