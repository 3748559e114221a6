using System.Text.RegularExpressions;
using Buoy.Balancer.Language;

namespace Buoy.Repository.Tests;

/// <summary>
/// Each type and method of src/ has a caller in src/ or in <c>buoy-lab</c>: code that nothing calls looks like a
/// feature and is none. Public ones count too. <c>uncalled.txt</c> names those from before that rule.
/// </summary>
public sealed class CallerTests
{
    /// <summary>The length of <c>uncalled.txt</c> when it was made. It is never raised.</summary>
    private const int MostUncalled = 63;

    private static readonly string[][] Listed = [.. RepositoryFiles.List("uncalled.txt").Select(l => l.Split('\t'))];

    /// <summary>By directory, since a project that is gone may have left its assembly behind.</summary>
    private static readonly Lazy<Callers> Product = new(static () =>
        new Callers(Directory.GetDirectories(Path.Combine(SharedData.Repository, "src"))
            .Select(static d => Path.GetFileName(d) is not "Buoy" and var project ? project : "buoy")
            .Select(static name => Path.Combine(AppContext.BaseDirectory, name + ".dll"))));

    /// <summary>A setting that is only parsed looks supported. It belongs in <c>IgnoredKeywords</c>.</summary>
    [Fact]
    public void Settings_OfTheBalancer_AreAllRead()
    {
        string unread = string.Join('\n', Product.Value.Unread().Where(static p =>
            Regex.IsMatch(p, @" Buoy\.(Balancer|Tls)\.(Configuration\.|\S*(Config|Settings)\.get_(?!Place))")));
        Assert.True(unread.Length == 0, unread);
    }

    /// <summary>Options and global settings are also stored by name, without a property.</summary>
    [Fact]
    public void Keywords_ThatAreListedAsSupported_AreNamedByTheCode()
    {
        string[] alwaysOn = ["splice-auto", "splice-request", "splice-response", "http-no-delay", "contstats"];
        string root = Path.Combine(SharedData.Repository, "src", "Buoy.Balancer");
        string code = string.Concat(Directory.GetFiles(root, "*.cs", SearchOption.AllDirectories)
            .Where(static f => Path.GetFileName(f) is not ("Keywords.cs" or "AcceptedSettings.cs"))
            .Select(File.ReadAllText));

        // Some parsers take a common beginning off first.
        Assert.Equal(alwaysOn, Keywords.Global.Concat(Keywords.Options).Concat(Keywords.Proxy)
            .Where(static k => k.Value == KeywordStatus.Supported)
            .Select(static k => Regex.Replace(k.Key, @"^(tune\.(lua|quic)|.*ocsp-update)\.(fe\.|frontend\.)?", "")
                .Replace("unsafe-violations-in", "invalid", StringComparison.Ordinal))
            .Where(k => !code.Contains(k + '"', StringComparison.Ordinal)));
    }

    /// <summary>A dump grows with other programs' containers and routes, and would stall the daemon's loop.</summary>
    [Fact]
    public void Dumps_OfLinksAddressesAndRoutes_AreOnlyTheViews() => Assert.Equal(
        ["KernelTables.cs", "NetworkView.cs"],
        ((string[])["Agents", "Cluster", "Membership", "Network", "Splice"]).SelectMany(static project =>
            Directory.GetFiles($"{SharedData.Repository}/src/Buoy.{project}", "*.cs", SearchOption.AllDirectories))
            .Where(static f => Regex.IsMatch(File.ReadAllText(f),
                @"\.Dump(Links|Addresses|Routes)\b|UdpInterfaces\.List\(|GetAllNetworkInterfaces"))
            .Select(Path.GetFileName).Order());

    [Fact]
    public void TypesAndMethods_WithoutACaller_AreThoseListed()
    {
        var uncalled = Product.Value.Uncalled(new Callers([Path.Combine(AppContext.BaseDirectory, "buoy-lab.dll")]));
        string[] listed = [.. Listed.Select(static l => l[0])];
        string[] problems =
        [
            .. uncalled.Except(listed).Select(static n => $"{n} has no caller in src/: call it or delete it"),
            .. listed.Except(uncalled).Select(static n => $"{n} has a caller or is gone: take it out of uncalled.txt"),
        ];
        Assert.True(problems.Length == 0, string.Join('\n', problems));
        Assert.True(listed.Length <= MostUncalled, "uncalled.txt has grown: call the new code or delete it instead");
    }

    [Fact]
    public void Uncalled_OfKnownCode_IsWhatNothingElseCalls()
    {
        string fixture = typeof(CallerFixture).FullName!;
        Assert.Equal(
            ["+IShape.Unasked()", "+Unused", ".OnlyItself(Int32)", ".Overloaded(String)", ".Root()"],
            new Callers([typeof(CallerFixture).Assembly.Location]).Uncalled()
                .Where(n => n.StartsWith(fixture, StringComparison.Ordinal)).Select(n => n[fixture.Length..]));
    }
}

/// <summary>Each way to be called, and each way not to be.</summary>
internal static class CallerFixture
{
    private interface IShape
    {
        int Asked();

        int Unasked();
    }

    public static unsafe int Root()
    {
        IShape shape = new Shape<int>();
        Func<int> lambda = static () => Overloaded(1);
        delegate* unmanaged<void> callback = &Callback;
        return shape.Asked() + lambda() + Steps().Count() + (int)callback + new Shape<string>().Generic(1L);
    }

    public static int OnlyItself(int n) => n > 0 ? OnlyItself(n - 1) : 0;

    public static int Overloaded(int n) => n;

    public static int Overloaded(string text) => text.Length;

    private static IEnumerable<int> Steps()
    {
        yield return FromAnIterator();
    }

    private static int FromAnIterator() => 0;

    [System.Runtime.InteropServices.UnmanagedCallersOnly]
    private static void Callback()
    {
    }

    private sealed class Shape<T> : IShape
    {
        public int Asked() => 0;

        int IShape.Unasked() => 0;

        public int Generic<TOther>(TOther other) => Asked() + (other is T ? 1 : 0);

        public override string ToString() => "";
    }

    private sealed class Unused
    {
        public static Unused Make() => new();
    }
}
