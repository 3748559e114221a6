using System.Globalization;
using CsCheck;

namespace Buoy.Tests;

/// <summary>
/// Properties over the same samples in every run: a failure is a failure everywhere, and CsCheck prints its seed
/// (replay: CsCheck_Seed=…). BUOY_SEEDS=n takes n samples where that is more. BUOY_SEED_FROM=n begins with seed n
/// instead of 1, which gives other samples.
/// </summary>
internal static class FixedSamples
{
    private const int Usual = 100;

    public static void SampleFixed<T>(this Gen<T> gen, Func<T, bool> property, int iterations = Usual)
    {
        string? one = Environment.GetEnvironmentVariable("CsCheck_Seed");
        if (!string.IsNullOrEmpty(one))
        {
            gen.Sample(property, seed: one, iter: 1, threads: 1);
            return;
        }

        ulong first = Number("BUOY_SEED_FROM") ?? 1;
        ulong count = Math.Max((ulong)iterations, Number("BUOY_SEEDS") ?? 0);
        for (ulong seed = first; seed - first < count; seed++)
        {
            gen.Sample(property, seed: new PCG((uint)(seed % 1000), seed).ToString(), iter: 1, threads: 1);
        }
    }

    public static void SampleFixed<T>(this Gen<T> gen, Action<T> property, int iterations = Usual) => gen.SampleFixed(
        value =>
        {
            property(value);
            return true;
        },
        iterations);

    public static void SampleFixed<T1, T2>(
        this Gen<(T1, T2)> gen, Func<T1, T2, bool> property, int iterations = Usual) =>
        gen.SampleFixed(v => property(v.Item1, v.Item2), iterations);

    public static void SampleFixed<T1, T2>(
        this Gen<(T1, T2)> gen, Action<T1, T2> property, int iterations = Usual) =>
        gen.SampleFixed(v => property(v.Item1, v.Item2), iterations);

    public static void SampleFixed<T1, T2, T3>(
        this Gen<(T1, T2, T3)> gen, Func<T1, T2, T3, bool> property, int iterations = Usual) =>
        gen.SampleFixed(v => property(v.Item1, v.Item2, v.Item3), iterations);

    public static void SampleFixed<T1, T2, T3>(
        this Gen<(T1, T2, T3)> gen, Action<T1, T2, T3> property, int iterations = Usual) =>
        gen.SampleFixed(v => property(v.Item1, v.Item2, v.Item3), iterations);

    public static void SampleFixed<T1, T2, T3, T4>(
        this Gen<(T1, T2, T3, T4)> gen, Func<T1, T2, T3, T4, bool> property, int iterations = Usual) =>
        gen.SampleFixed(v => property(v.Item1, v.Item2, v.Item3, v.Item4), iterations);

    public static void SampleFixed<T1, T2, T3, T4>(
        this Gen<(T1, T2, T3, T4)> gen, Action<T1, T2, T3, T4> property, int iterations = Usual) =>
        gen.SampleFixed(v => property(v.Item1, v.Item2, v.Item3, v.Item4), iterations);

    public static void SampleFixed<T1, T2, T3, T4, T5>(
        this Gen<(T1, T2, T3, T4, T5)> gen, Func<T1, T2, T3, T4, T5, bool> property, int iterations = Usual) =>
        gen.SampleFixed(v => property(v.Item1, v.Item2, v.Item3, v.Item4, v.Item5), iterations);

    public static void SampleFixed<T1, T2, T3, T4, T5>(
        this Gen<(T1, T2, T3, T4, T5)> gen, Action<T1, T2, T3, T4, T5> property, int iterations = Usual) =>
        gen.SampleFixed(v => property(v.Item1, v.Item2, v.Item3, v.Item4, v.Item5), iterations);

    public static void SampleFixed<T1, T2, T3, T4, T5, T6>(
        this Gen<(T1, T2, T3, T4, T5, T6)> gen, Func<T1, T2, T3, T4, T5, T6, bool> property, int iterations = Usual) =>
        gen.SampleFixed(v => property(v.Item1, v.Item2, v.Item3, v.Item4, v.Item5, v.Item6), iterations);

    public static void SampleFixed<T1, T2, T3, T4, T5, T6>(
        this Gen<(T1, T2, T3, T4, T5, T6)> gen, Action<T1, T2, T3, T4, T5, T6> property, int iterations = Usual) =>
        gen.SampleFixed(v => property(v.Item1, v.Item2, v.Item3, v.Item4, v.Item5, v.Item6), iterations);

    private static ulong? Number(string variable) => ulong.TryParse(
        Environment.GetEnvironmentVariable(variable), CultureInfo.InvariantCulture, out ulong n) ? n : null;
}
