using Buoy.Linux;

namespace Buoy.Tests;

/// <summary>The new key after a node's removal: all nodes get it, and none is locked out.</summary>
public sealed class KeyRenewalTests
{
    private const int Token = 1000;

    [Fact]
    public void Renew_WithAllOnline_ChangesEachFileAndLosesNothing()
    {
        using var lab = new EngineLab(3);
        byte[] old = File.ReadAllBytes(lab.KeyPath);
        StartAll(lab, 1, 2, 3);
        int[] views = [.. lab.Nodes.Select(static n => n.Views.Count)];
        Assert.Null(lab.Nodes[1].Engine.Key!.Renew());
        int sent = 0;
        lab.Until(() =>
        {
            sent += sent < 500 && lab.Nodes[sent % 3].Send($"{sent}") ? 1 : 0;
            return HaveNewKey(lab);
        }, "the new key");
        lab.Until(() => lab.Nodes.TrueForAll(n => n.Messages.Count == sent), "all messages");

        Assert.Equal(views, lab.Nodes.Select(static n => n.Views.Count));
        Assert.Single(lab.Nodes.Select(n => Convert.ToHexString(KeyOf(lab, n.Id))).Distinct());
        Assert.All(lab.Nodes, n => Assert.Equal(old, File.ReadAllBytes(PathOf(lab, n.Id) + ".previous")));
        Assert.All(lab.Nodes, n => Assert.False(File.Exists(lab.NextKeyPath(n.Id))));
    }

    [Fact]
    public void Renew_WithANodeOffline_WaitsForItOverARestart()
    {
        using var lab = new EngineLab(3, Token);
        StartAll(lab, 1, 2);
        Assert.Null(lab.Nodes[0].Engine.Key!.Renew());
        lab.Until(() => File.Exists(lab.NextKeyPath(1)) && File.Exists(lab.NextKeyPath(2)), "the stored request");
        lab.Nodes.ToList().ForEach(lab.Crash);
        StartAll(lab, 1, 2);
        Pass(lab, 500);
        Assert.All(lab.Nodes, static n => Assert.True(n.Engine is { Key.IsDue: true, IsEncrypted: true }));
        Assert.Equal(File.ReadAllBytes(lab.KeyPath), KeyOf(lab, 1));

        StartAll(lab, 3);
        lab.Until(() => HaveNewKey(lab), "the new key");
        Assert.Equal(KeyOf(lab, 1), KeyOf(lab, 3));
    }

    [Fact]
    public void Node_ThatCrashedBeforeItUsedTheStoredKey_ComesBack_AndOneWithoutItDoesNot()
    {
        using var lab = new EngineLab(2, Token);
        StartAll(lab, 1, 2);
        Assert.Null(lab.Nodes[0].Engine.Key!.Renew());
        lab.Until(() => HaveNewKey(lab), "the new key");
        lab.Crash(lab.Nodes[1]);
        File.Delete(PathOf(lab, 2));
        Pass(lab, (2 * Token) + 200);

        var first = lab.Nodes[0];
        var stranger = lab.Start(2, keyPath: PathOf(lab, 2));
        lab.Until(() => first.Engine.Status.Counters.ContainsKey("drop.authentication"), "the old key is refused");
        lab.Crash(stranger);

        File.WriteAllBytes(lab.NextKeyPath(2), KeyOf(lab, 1));
        StartAll(lab, 2);
        lab.Until(() => HaveNewKey(lab), "the stored key");
        Assert.Equal(KeyOf(lab, 1), KeyOf(lab, 2));
    }

    [Fact]
    public void Renew_WhereAKeyFileWasEdited_LeavesAllFilesUntilAReload()
    {
        using var lab = new EngineLab(2);
        StartAll(lab, 1, 2);
        byte[] old = KeyOf(lab, 1), own = new byte[256];
        File.WriteAllBytes(PathOf(lab, 2), own);
        Assert.Null(lab.Nodes[0].Engine.Key!.Renew());
        lab.Until(() => lab.Log.Exists(static line => line.Contains("is not the key in use")), "the warning");
        Pass(lab, 500);
        Assert.Equal(old, KeyOf(lab, 1));
        Assert.Equal(own, KeyOf(lab, 2));

        File.WriteAllBytes(PathOf(lab, 2), old);
        Assert.Null(lab.Nodes[0].Engine.Reload());
        lab.Until(() => HaveNewKey(lab), "the new key");
    }

    [Fact]
    public void Renew_WithoutAKey_SaysSo()
    {
        using var lab = new EngineLab(1) { CryptoKeys = "crypto_cipher: none" };
        StartAll(lab, 1);
        Assert.Equal("the ring has no key", lab.Nodes[0].Engine.Key!.Renew());
        Assert.False(lab.Nodes[0].Engine.Key!.IsDue);
    }

    private static string PathOf(EngineLab lab, uint node) => $"{lab.KeyPath}.{node}";

    private static byte[] KeyOf(EngineLab lab, uint node) => File.ReadAllBytes(PathOf(lab, node));

    private static bool HaveNewKey(EngineLab lab) => lab.Nodes.TrueForAll(
        n => !n.Engine.Key!.IsDue && !KeyOf(lab, n.Id).SequenceEqual(File.ReadAllBytes(lab.KeyPath)));

    private static void StartAll(EngineLab lab, params uint[] nodes)
    {
        Array.ForEach(nodes, id => lab.Start(id, keyPath: PathOf(lab, id)));
        uint[] all = [.. lab.Nodes.Select(static n => n.Id).Order()];
        lab.Until(() => lab.Nodes.TrueForAll(n => n.Sees(all)), "one ring");
    }

    private static void Pass(EngineLab lab, int ms)
    {
        long end = EventLoop.Now + ms;
        lab.Until(() => EventLoop.Now > end, "some time");
    }
}
