// The page of one run.

copies();
tips();
const pictures = DATA.runs.filter(([, [, , drawn]]) => drawn)
  .map(([title, [, story, drawn]]) => ({ title, story: storyOf(story), diagram: diagramOf(drawn) }));
// Its keys work at once.
if (pictures.length) playerIn(document.getElementById("diagram"), pictures).focus({ preventScroll: true });
