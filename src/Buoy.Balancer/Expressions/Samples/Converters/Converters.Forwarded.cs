using Buoy.Balancer.Language;

namespace Buoy.Balancer.Expressions.Samples.Converters;

/// <summary>The converters <c>rfc7239_…</c> (manual of 3.2, 7.3.1).</summary>
internal static class ForwardedConverters
{
    public static IEnumerable<ConverterEntry> Entries() =>
    [
        new("rfc7239_is_valid", "", SampleType.Str, SampleType.Bool, static (_, _, ref s) =>
        {
            s.SetBool(ForwardedText.Read(ByteText.Of(s.Bytes)) is not null);
            return true;
        }),
        new("rfc7239_field", "string", SampleType.Str, SampleType.Str,
            static (c, a, ref s) =>
                Set(c, ForwardedText.Read(ByteText.Of(s.Bytes))?.GetValueOrDefault(a[0]!.Text), ref s),
            static (a, _) => a[0]?.Text is "proto" or "host" or "for" or "by"
                ? null : $"expects 'proto', 'host', 'for' or 'by', got '{a[0]?.Text}'"),
        new("rfc7239_n2nn", "", SampleType.Str, SampleType.Any,
            static (c, _, ref s) => SetTyped(c, ForwardedText.Node(ByteText.Of(s.Bytes))?.Name, ref s)),
        new("rfc7239_n2np", "", SampleType.Str, SampleType.Any,
            static (c, _, ref s) => SetTyped(c, ForwardedText.Node(ByteText.Of(s.Bytes))?.Port, ref s)),
        new("rfc7239_nn", "", SampleType.Any, SampleType.Str,
            static (c, _, ref s) => Set(c, ForwardedText.Name(c, s), ref s)),
        new("rfc7239_np", "", SampleType.Any, SampleType.Str,
            static (c, _, ref s) => Set(c, ForwardedText.Port(c, s), ref s)),
    ];

    private static bool Set(SampleScope scope, string? text, ref Sample sample) =>
        text is not null && sample.SetCopy(scope, ByteText.Bytes(text));

    private static bool SetTyped(SampleScope scope, string? part, ref Sample sample)
    {
        if (ForwardedText.Address(part ?? "") is { } address)
        {
            sample.SetAddress(address.GetAddressBytes());
            return true;
        }

        return Set(scope, part, ref sample)
            && (!char.IsAsciiDigit(part![0]) || SampleCasts.Apply(scope, ref sample, SampleType.Sint));
    }
}
