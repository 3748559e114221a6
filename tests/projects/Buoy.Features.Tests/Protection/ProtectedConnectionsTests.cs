using System.Net;
using Buoy.Control;
using Buoy.Features.Protection;
using AddressCounts = Buoy.Features.Protection.ProtectedConnections.AddressCounts;

namespace Buoy.Features.Tests;

/// <summary>What the members say of an address's connections becomes one line for people.</summary>
public sealed class ProtectedConnectionsTests
{
    private static readonly IPAddress s_first = IPAddress.Parse("192.0.2.1"), s_second = IPAddress.Parse("2001:db8::1");

    [Fact]
    public void Figures_WrittenAndRead_AreTheSame()
    {
        AddressCounts[] figures = [new(s_first, true, 5000, 20), new(s_second, false, 7, 0)];
        Assert.Equal(figures, ProtectedConnections.Read(ProtectedConnections.Write(figures)));
    }

    [Fact]
    public void Report_CountsWhatTheOthersKeep_NotWhatTheyWereSent() => Assert.Equal(
        [new ProtectionReport("192.0.2.1", "n1", 4980, 5020)],
        Report((1, [new(s_first, true, 5000, 20)]), (2, [new(s_first, false, 4980, 0)])));

    [Fact]
    public void Report_OfANodeAlone_ProtectsNothing() => Assert.Equal(
        [new ProtectionReport("192.0.2.1", "n1", 0, 5000)], Report((1, [new(s_first, true, 5000, 0)])));

    [Fact]
    public void Report_WithAMemberThatKeepsNothing_ProtectsNothing() => Assert.Equal(
        [new ProtectionReport("192.0.2.1", "n1", 0, 10)],
        Report((1, [new(s_first, true, 10, 0)]), (2, [new(s_first, false, 10, 0)]), (3, [])));

    [Fact]
    public void Report_OfAddressesOnBothNodes_IsALineEach() => Assert.Equal(
        [new ProtectionReport("192.0.2.1", "n1", 3, 4), new ProtectionReport("2001:db8::1", "n2", 2, 2)],
        Report((1, [new(s_first, true, 3, 1), new(s_second, false, 2, 0)]),
            (2, [new(s_second, true, 2, 0), new(s_first, false, 3, 0)])));

    [Fact]
    public void Report_WithoutConnections_IsEmpty() =>
        Assert.Empty(Report((1, [new(s_first, true, 0, 0)]), (2, [new(s_first, false, 0, 0)])));

    private static IReadOnlyList<ProtectionReport> Report(params (uint Node, AddressCounts[] Figures)[] told) =>
        ProtectedConnections.Report(told.ToDictionary(static t => t.Node, static t => t.Figures),
            told.Select(static t => t.Node).ToHashSet(), static n => $"n{n}");
}
