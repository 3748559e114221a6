using System.Text.RegularExpressions;

namespace Buoy.Repository.Tests;

/// <summary>What can be seen in the sources of the ways in which the runtime ends a process.</summary>
public sealed partial class AbortTests
{
    /// <summary>Callbacks that only compute, copy and call their library. Add one only if that is true of it.</summary>
    private static readonly string[] CannotThrow =
    [
        "LuaCall.Hook", "LuaState.Allocate", "OcspResponse.OnAsked", "PostHandshakeBudget.OnState",
        "ProtocolList.Choose", "QuicCallbacks.Challenge", "QuicCallbacks.Decrypt", "QuicCallbacks.Encrypt",
        "QuicCallbacks.FreeKey", "QuicCallbacks.Mask", "QuicCallbacks.OnPath", "QuicCallbacks.Random",
        "QuicHandshake.OnMessage", "QuicHandshake.ReadParameters", "QuicHandshake.WriteParameters",
        "QuorumSession.OnQuorum", "TlsConnection.OnSecret", "TlsProviders.AddName", "TlsServerContext.OnServerName",
        "TlsServerContext.OnVerify", "TlsShard.Control", "TlsShard.Read", "TlsShard.Write",
    ];

    [Fact]
    public void Threads_AreStartedInOnePlace() => Assert.Equal(
        ["Threads"], Sources().Where(static s => ThreadStart().IsMatch(s.Text)).Select(static s => s.Name));

    [Fact]
    public void NativeCallbacks_CatchEverythingOrCannotThrow()
    {
        var unguarded = from source in Sources()
                        from callback in Callback().Matches(source.Text)
                        where !Guard().IsMatch(callback.Value)
                        select $"{source.Name}.{callback.Groups["name"].Value}";
        Assert.Equal(CannotThrow, unguarded.Order(StringComparer.Ordinal));
    }

    private static IEnumerable<(string Name, string Text)> Sources()
    {
        string root = Path.Combine(SharedData.Repository, "src");
        return RepositoryFiles.Below(root).Where(static f => f.EndsWith(".cs", StringComparison.Ordinal))
            .Select(f => (Path.GetFileNameWithoutExtension(f), File.ReadAllText(Path.Combine(root, f))));
    }

    [GeneratedRegex(@"new Thread\(|LongRunning|IsBackground")]
    private static partial Regex ThreadStart();

    /// <summary>A method ends at the first empty line that is followed by another member, or with its type.</summary>
    [GeneratedRegex(
        @"\[UnmanagedCallersOnly[^\n]*\n[^(]* (?<name>\w+)\(.*?(?=\n\n    \S|\n}\n)", RegexOptions.Singleline)]
    private static partial Regex Callback();

    [GeneratedRegex(@"catch \(Exception( e)?\)\n|\bGuard\(|\.TakeSecret\(")]
    private static partial Regex Guard();
}
