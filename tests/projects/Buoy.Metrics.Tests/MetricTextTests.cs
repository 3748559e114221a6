using Buoy.Tests;
using CsCheck;

namespace Buoy.Metrics.Tests;

/// <summary>What is written, as a reader of the format finds it.</summary>
public sealed class MetricTextTests
{
    private static readonly Metric Turns = new("buoy_turns_total", MetricKind.Counter, "Turns of the wheel.");
    private static readonly Metric Depth = new(
        "buoy_depth_bytes", MetricKind.Gauge, "How deep \"it\" is,\nin C:\\.", "ring", "node");

    [Fact]
    public void Text_OfTwoMetrics_IsTheFormat()
    {
        var text = new MetricText();
        text.Add(Turns, 3);
        text.Add(Depth, 1.5, "a", "one \"two\"\n\\three");
        Assert.Equal(
            """
            # HELP buoy_turns_total Turns of the wheel.
            # TYPE buoy_turns_total counter
            buoy_turns_total 3
            # HELP buoy_depth_bytes How deep "it" is,\nin C:\\.
            # TYPE buoy_depth_bytes gauge
            buoy_depth_bytes{ring="a",node="one \"two\"\n\\three"} 1.5

            """,
            text.ToString());
    }

    [Fact]
    public void Samples_AddedInTurns_StandTogetherUnderOneHead()
    {
        var text = new MetricText();
        text.Add(Depth, 1, "a", "n1");
        text.Add(Turns, 7);
        text.Add(Depth, 2, "a", "n2");
        var read = MetricReader.Read(text.ToString());
        Assert.Equal(["buoy_depth_bytes", "buoy_turns_total"], read.Keys);
        Assert.Equal(["ring=a,node=n1", "ring=a,node=n2"], read[Depth.Name].Samples.Select(s => s.Labels));
        Assert.Equal(Depth.Help, read[Depth.Name].Help);
        MetricReader.CheckNames([read[Turns.Name]]);
    }

    [Fact]
    public void Text_WithoutSamples_IsEmpty() => Assert.Empty(MetricReader.Read(new MetricText().ToString()));

    [Fact]
    public void Values_OfAnyKind_AreReadBack()
    {
        Gen.Double.SampleFixed(value => Assert.Equal(value, Written(t => t.Add(Turns, value)).Value), 500);
        Gen.Long.SampleFixed(value => Assert.Equal(value, Written(t => t.Add(Turns, value)).Value), 500);
        foreach (double value in (double[])[double.NaN, double.PositiveInfinity, double.NegativeInfinity,
            double.MaxValue, double.Epsilon])
        {
            Assert.Equal(value, Written(t => t.Add(Turns, value)).Value);
        }
    }

    [Fact]
    public void Labels_OfAnyText_AreReadBack() => Gen.String.SampleFixed(
        value => Assert.Equal($"ring={value},node=x", Written(t => t.Add(Depth, 1, value, "x")).Labels), 500);

    [Fact]
    public void Add_WithoutAValueForEachLabel_IsRefused() =>
        Assert.Throws<ArgumentException>(() => new MetricText().Add(Depth, 1, "a"));

    private static MetricReader.Sample Written(Action<MetricText> write)
    {
        var text = new MetricText();
        write(text);
        return Assert.Single(Assert.Single(MetricReader.Read(text.ToString())).Value.Samples);
    }
}
