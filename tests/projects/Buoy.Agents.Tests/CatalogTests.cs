using System.Collections;
using System.Diagnostics.CodeAnalysis;
using Buoy.Catalog;

namespace Buoy.Agents.Tests;

/// <summary>What the catalogue declares is what the agents read.</summary>
public sealed class CatalogTests
{
    [Fact]
    public void Parameters_ThatAreDeclared_AreReadAndNoOthers()
    {
        var address = new Noted { ["ip"] = "192.0.2.1" };
        Assert.True(IpAddressParameters.Read(address, out var failure) is not null, failure.Reason);
        IpAddressParameters.CheckProtection(new ParameterReader(BuiltInAgents.IpAddress, address));
        Assert.Equal(Names(BuiltInAgents.IpAddress),
            address.Read.Except(["CRM_meta_clone_max"]).Order(StringComparer.Ordinal));

        var balancer = new Noted();
        Assert.True(HaproxyParameters.Read(Bench.Request(AgentCatalog.Haproxy, "start") with { Attributes = balancer },
            new AgentExecutorOptions(), out failure) is not null, failure.Reason);
        Assert.Null(Balancer.BalancerTuning.Read(balancer).Problem);
        Assert.Equal(Names(BuiltInAgents.Haproxy), balancer.Read.Order(StringComparer.Ordinal));

        static IEnumerable<string> Names(AgentDeclaration a) =>
            a.Parameters.Select(static p => p.Name).Order(StringComparer.Ordinal);
    }

    [Fact]
    public void Defaults_WrittenOut_ChangeNothing()
    {
        var written = BuiltInAgents.IpAddress.Parameters.Where(static p => p.Default is not null)
            .ToDictionary(static p => p.Name, static p => p.Default!);
        written["ip"] = "192.0.2.1";
        var said = IpAddressParameters.Read(written, out var failure);
        Assert.True(said is not null, failure.Reason);
        var silent = IpAddressParameters.Read(new Dictionary<string, string> { ["ip"] = "192.0.2.1" }, out _)!;

        // A written drain_limit also names the service as one that may drain.
        Assert.Equal(silent with { Unknown = said.Unknown, IsDrainAsked = true }, said);
        Assert.Empty(said.Unknown);
    }

    [Fact]
    public void MetaData_NamesEveryParameterWithItsTexts()
    {
        foreach (var agent in BuiltInAgents.All)
        {
            var root = System.Xml.Linq.XElement.Parse(agent.MetaData());
            Assert.Equal(agent.Parameters.Select(static p => p.Name), root.Descendants("parameter")
                .Select(static p => p.Attribute("name")!.Value));
            Assert.All(root.Descendants("shortdesc")
                .Concat(root.Descendants("longdesc")), static t => Assert.NotEmpty(t.Value));
        }
    }

    [Fact]
    public void Protection_IsValidated_AndIsReloadable()
    {
        using var bench = new Bench();
        AgentResult Run(string task, string value) => bench.Run(Bench.Request(
            AgentCatalog.IpAddress, task, attributes: [("ip", "192.0.2.1"), ("protection", value)]));
        Assert.All(["auto", "on", "off"], value => Assert.Equal(0, Run("validate-all", value).Rc));
        var wrong = Run("validate-all", "yes");
        Assert.Equal((6, "parameter protection=\"yes\": expected auto, on or off, or kubernetes"),
            (wrong.Rc, wrong.ExitReason));

        var reload = Run("reload-agent", "on");
        Assert.Equal(0, reload.Rc);
        Assert.Equal(["guard", "guard_probes", "early_takeover", "reset_delay", "move_to_fittest", "protection",
                "drain_limit", "drain_idle", "check_link_status"],
            BuiltInAgents.IpAddress.Parameters.Select(static p => p.Name).Except(reload.Definition!.NotReloadable!));
    }

    /// <summary>Attributes that note what is asked for.</summary>
    private sealed class Noted : IReadOnlyDictionary<string, string>
    {
        private readonly Dictionary<string, string> _values = [];

        public HashSet<string> Read { get; } = [];

        public string this[string key] { get => _values[key]; set => _values[key] = value; }

        public IEnumerable<string> Keys => _values.Keys;

        public IEnumerable<string> Values => _values.Values;

        public int Count => _values.Count;

        public bool ContainsKey(string key) => TryGetValue(key, out _);

        public bool TryGetValue(string key, [MaybeNullWhen(false)] out string value)
        {
            Read.Add(key);
            return _values.TryGetValue(key, out value);
        }

        public IEnumerator<KeyValuePair<string, string>> GetEnumerator() => _values.GetEnumerator();

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
    }
}
